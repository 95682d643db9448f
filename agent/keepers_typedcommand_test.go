package agent_test

import (
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestKeepersStoreTypedCommand(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 3, func(t *testing.T, p *keptPool) {
		p.keep("n1", "n2", "n3")
		const typed = "nap {} '100% ü+'"
		s, err := local(t, p.Cluster, 1).HandOver(t.Context(), api.BatchRequest{Command: typed}, func(send func(any) error) error {
			return send(&api.BatchTask{TaskSpec: napTask(0)})
		})
		if err != nil || s.From == "" {
			t.Fatalf("HandOver = %+v, %v; want a job of the keepers", s, err)
		}

		p.awaitDone(s.Run, 1)
		if r, err := local(t, p.Cluster, 2).Run(t.Context(), s.Run); r.Command != typed {
			t.Errorf("the command is %q, %v; want %q", r.Command, err, typed)
		}
	})
}
