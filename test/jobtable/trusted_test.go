//go:build integration

package jobtable

import (
	"io"
	"log"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// tokenPool is a pool in which n2 has only a worker token, if hasToken is set at its start.
type tokenPool struct {
	*agenttest.Cluster
	goUser
	programs programs
	hasToken bool
}

func newTokenPool(t *testing.T, hasToken bool) *tokenPool {
	p := &tokenPool{hasToken: hasToken}
	whole := secret.Chain{{Secret: secret.New()}}

	p.Cluster = agenttest.New(t, 2, agenttest.KeepState(t), func(i int, cfg *agent.Config) {
		chain := whole
		if i == 2 && p.hasToken {
			chain = whole.Tokens()
		}
		cfg.SecretFile = filepath.Join(t.TempDir(), "secret")
		must(chain.Save(cfg.SecretFile))

		cfg.Network = host{cfg.Network.(*memnet.Host), &p.programs}
		cfg.Logger = log.New(io.Discard, "", 0)
	})
	p.WaitMembers(t)
	p.goUser = goUser{t.Context(), p.Agent(1).Jobs()}
	return p
}

var (
	echo            = tasks.Task{Kind: tasks.Command, Argv: []string{"echo"}}
	trustedPreferN2 = tasks.Target{Trusted: true, Prefer: "name == 'n2'"}
)

// result waits for a job, and returns its only task.
func (p *tokenPool) result(job api.Submitted, err error) api.TaskStatus {
	must(err)
	p.wait(job.Run)
	return p.get(job.Run)[0]
}

func TestTrustedTaskAvoidsWorkerUntilItHasTheSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTokenPool(t, true)
		job := spec{Task: echo, Target: trustedPreferN2}

		if got := p.result(p.jobs.Submit(p.ctx, job)); got.Worker != "n1" || len(p.programs.take()) != 1 {
			t.Errorf("with a token on n2, the task is %+v, want one start on n1", got)
		}

		p.hasToken = false
		p.Kill(2)
		p.Restart(t, 2)
		time.Sleep(time.Minute)
		if got := p.result(p.jobs.Submit(p.ctx, job)); got.Worker != "n2" {
			t.Errorf("with the secret on n2, the task ran on %q, want n2", got.Worker)
		}
	})
}

func TestTrustedTaskLeavesWorkerThatReturnsWithToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTokenPool(t, false)
		job, err := p.jobs.Submit(p.ctx, spec{Task: echo, Target: trustedPreferN2})
		time.Sleep(runTime / 2)

		p.hasToken = true
		p.Kill(2)
		p.Restart(t, 2)

		if got := p.result(job, err); got.Worker != "n1" || got.State != tasks.StateDone {
			t.Errorf("the task is %s on %q, want done on n1", got.State, got.Worker)
		}
	})
}

func TestTrustedTaskWithoutTrustedWorkerFails(t *testing.T) {
	for _, target := range []tasks.Target{{Trusted: true, On: []string{"n2"}}, {Trusted: true, Except: []string{"n1"}}} {
		synctest.Test(t, func(t *testing.T) {
			p := newTokenPool(t, true)

			result, err := p.Agent(1).Call(p.ctx, echo, target)
			if err == nil {
				err = result.Err()
			}

			if err == nil || !strings.Contains(err.Error(), "only a worker token") || len(p.programs.take()) > 0 {
				t.Errorf("a call on %+v = %v, want no start, because of the token", target, err)
			}
		})
	}
}

func TestLargeResultArrivesFromTrustedWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTokenPool(t, false)
		job := specOf(request{python: "g", dir: codeDir(t, largeValue)})
		job.Target = trustedPreferN2

		got := value(p.Agent(1).Task(p.result(p.jobs.Submit(p.ctx, job)).ID))

		if result, err := got.JSONValue(); string(result) != largeValue || got.Worker != "n2" {
			t.Errorf("%q returns %d bytes, %v; want %d from n2", got.Worker, len(result), err, len(largeValue))
		}
	})
}
