//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestNoticeOfJobAfterKeptJobNamesTheSilentKeepers(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		kept, err := p.SubmitNap()
		if err != nil {
			t.Fatal(err)
		}
		p.SwitchOff(2)
		time.Sleep(time.Minute)

		c := agentlab.ClientOf(t, p.Cluster, 1)
		c.Notify()
		s, err := c.SubmitFollow(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(2), Options: api.OptionsSpec{After: &[]tasks.ID{kept.Run}}})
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
			if !strings.Contains(e.Text, "no keeper is responding") {
				t.Errorf("the notice is %q, want the keepers as the reason", e.Text)
			}
			return
		}
	})
}
