//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
)

// inTokenPool runs a test with and without keepers. The worker n2 has only a token, and the worker n3 the secret.
func inTokenPool(t *testing.T, test func(*testing.T, *savingPool)) {
	whole := secret.Chain{{Secret: secret.New()}}
	configure := func(i int, cfg *agent.Config) {
		chain := whole
		switch i {
		case 2:
			chain = whole.Tokens()
		case 3:
			cfg.Roles = []membership.Role{membership.RoleWorker}
		}

		cfg.SecretFile = filepath.Join(t.TempDir(), "secret")
		if err := chain.Save(cfg.SecretFile); err != nil {
			t.Error(err)
		}
	}

	for name, keepers := range map[string][]string{"here": nil, "keepers": {"n4"}} {
		t.Run(name, func(t *testing.T) { inSavingPool(t, keepers, test, configure) })
	}
}

// failNext lets the next program fail, and returns its node.
func (p *savingPool) failNext() int {
	r := p.next("")
	r.exit <- 1
	time.Sleep(time.Second)
	return r.node
}

func TestTrustedJobAndItsRetriesAvoidTokenHost(t *testing.T) {
	inTokenPool(t, func(t *testing.T, p *savingPool) {
		p.must(os.WriteFile("task.json", []byte(`{"task": {"kind": "command", "argv": ["x"]}}`), 0o600))

		for _, line := range []string{"submit %s x", "submit %s -task task.json", "submit %s -one -where true -task task.json", "map %s x ::: a"} {
			id := p.run(0, line, "-q -detach -trusted -prefer name=='n2'")
			first := p.failNext()

			p.run(0, "retry %s", id)
			if second := p.failNext(); first != 3 || second != 3 {
				t.Errorf("%s runs on n%d and then on n%d, want n3", line, first, second)
			}
		}
	})
}

func TestTrustedAppliesWithoutOtherFlagsForWorkers(t *testing.T) {
	inTokenPool(t, func(t *testing.T, p *savingPool) {
		p.Kill(3)
		p.run(0, "submit -detach -trusted x")

		time.Sleep(time.Minute)
		if len(p.started) > 0 {
			t.Error("the task runs on the host with a token")
		}
	})
}
