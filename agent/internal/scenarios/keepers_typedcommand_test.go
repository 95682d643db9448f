//go:build integration

package scenarios

import (
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
)

func TestKeepersStoreTypedCommand(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n1", "n2", "n3")
		const typed = "nap {} '100% ü+'"
		s, err := agentlab.ClientOf(t, p.Cluster, 1).HandOver(t.Context(), api.BatchRequest{Command: typed}, func(send func(any) error) error {
			return send(&api.BatchTask{TaskSpec: agentlab.NapTask(0)})
		})
		if err != nil || s.From == "" {
			t.Fatalf("HandOver = %+v, %v; want a job of the keepers", s, err)
		}

		p.AwaitDone(s.Run, 1)
		if r, err := agentlab.ClientOf(t, p.Cluster, 2).Run(t.Context(), s.Run); r.Command != typed {
			t.Errorf("the command is %q, %v; want %q", r.Command, err, typed)
		}
	})
}
