package master

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

// has reports whether a record contains a text.
func (p *smallJournal) has(text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, records := range p.records {
		for _, value := range records {
			if bytes.Contains(value, []byte(text)) {
				return true
			}
		}
	}
	return false
}

func (b *cluster) age(d time.Duration) {
	b.m.cfg.Clock.Advance(b.m.cfg.Clock.Now() + d)
	time.Sleep(2 * auditInterval)
}

func TestJobThatWaitsForReaderLosesKeyAndSecrets(t *testing.T) {
	onSmallDisk(t, 1<<20, writingBytes(10), func(t *testing.T, b *cluster, p *smallJournal) {
		s := cmd("x", tasks.Any(), detached, func(o *tasks.Options) { o.Key = "once" })
		s.Task.SecretEnv = map[string]string{"TOKEN": "swordfish"}
		id := b.wait(b.submit(s))[0].ID

		b.age(23 * time.Hour)
		if _, err := b.m.Submit(t.Context(), s); !errors.Is(err, tasks.ErrDuplicate) || !p.has("swordfish") {
			t.Fatalf("within -retain: Submit = %v, and the secret is stored: %v", err, p.has("swordfish"))
		}

		b.age(2 * time.Hour)
		if r, err := b.m.Task(id); len(r.Stdout) != 10 || p.has("swordfish") {
			t.Errorf("after -retain: the output is %q, %v, and the secret is stored: %v", r.Stdout, err, p.has("swordfish"))
		}
		b.submit(s)
	})
}

func TestScheduleThatCannotStartFailsOnceForEachTime(t *testing.T) {
	reported := &reports{}
	onSmallDisk(t, 1<<20, writingBytes(10), func(t *testing.T, b *cluster, p *smallJournal) {
		b.submit(cmd("x", tasks.Any(), hourly, func(o *tasks.Options) { o.Start.Every = "20s" }))

		p.mu.Lock()
		p.room = 0
		p.mu.Unlock()

		time.Sleep(70 * time.Second)
		if got := reported.all(); len(got) != 3 || !strings.Contains(got[0].Reason, "couldn't start") {
			t.Errorf("reported %+v, want three runs that cannot start", got)
		}
	}, func(cfg *Config) { cfg.Jobs = reported })
}
