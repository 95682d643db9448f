package master

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestRequestsAreForgottenWithTheirJobs(t *testing.T) {
	const retained = 3

	onSmallDisk(t, 10<<20, byName, func(t *testing.T, b *cluster, _ *smallJournal) {
		s := cmd("x", tasks.Any())
		for i := range 10 {
			s.Options.Request = fmt.Sprint("request-", i)
			b.wait(b.submit(s))
		}
		time.Sleep(removedRequestAge + 2*auditInterval)

		if _, err := b.m.Submit(t.Context(), s); !errors.Is(err, ErrRepeated) {
			t.Errorf("Submit of the last request = %v, want ErrRepeated", err)
		}

		b.m.mu.Lock()
		defer b.m.mu.Unlock()
		if n := len(b.m.keys.requests); n != retained {
			t.Errorf("%d requests are remembered, want %d", n, retained)
		}
	}, func(cfg *Config) { cfg.MaxRetained = retained })
}
