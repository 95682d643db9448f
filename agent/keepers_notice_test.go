package agent_test

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestNoticeOfJobAfterKeptJobNamesTheSilentKeepers(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 2, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		kept, err := p.submitNap()
		if err != nil {
			t.Fatal(err)
		}
		p.switchOff(2)
		time.Sleep(time.Minute)

		c := local(t, p.Cluster, 1)
		c.Notify()
		s, err := c.SubmitFollow(t.Context(), api.SubmitRequest{Task: napTask(2), Options: api.OptionsSpec{After: &[]tasks.ID{kept.Run}}})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		defer time.AfterFunc(time.Minute, func() { s.Close() }).Stop()

		for {
			e, err := s.Next()
			if err != nil {
				t.Fatal(err)
			}
			if e.Type != api.StreamNotice {
				continue
			}
			if !strings.Contains(e.Text, "no keeper answers") {
				t.Errorf("the notice is %q, want the keepers as the reason", e.Text)
			}
			return
		}
	})
}
