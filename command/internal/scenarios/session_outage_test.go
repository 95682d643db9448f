//go:build integration

package scenarios

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/test/harness/suite"
)

// unplug cuts the host of an agent off.
func (p *savingPool) unplug(node int) {
	for other := 1; other <= p.Len(); other++ {
		if other != node {
			p.Cut(node, other)
		}
	}
}

// outage cuts a host off for more than a minute, and then waits until each limit for that would have passed.
func (p *savingPool) outage(node int) {
	p.unplug(node)
	time.Sleep(70 * time.Second)

	p.Net.HealAll()
	time.Sleep(3 * time.Minute)
}

func TestExecOutlastsOutage(t *testing.T) {
	inExecPool(t, nil, func(t *testing.T, p *execPool) {
		stdin, keys := io.Pipe()
		c := p.console(submitter, "")
		c.Stdin = stdin

		status := make(chan int, 1)
		go func() { status <- command.Run(&c.Env, []string{"exec", p.id, "--", "copy", "x"}) }()
		io.WriteString(keys, "before ")

		p.outage(submitter)
		io.WriteString(keys, "after")
		keys.Close()

		if got := <-status; got != 3 || c.Out.String() != "before after" {
			t.Errorf("exec = %d, %q, %q; want 3 and the input", got, c.Out.String(), c.Err.String())
		}
	})
}

func TestForwardOutlastsOutage(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		l.serve(echoAtEnd)
		conn := l.forward(submitter, "8888").dial()

		l.outage(2)
		conn.SetDeadline(time.Now().Add(time.Minute))
		wantEcho(t, conn, []byte("after"))
	})
}

// replaceOwner kills the leader of the keepers or, without keepers, restarts the submitter.
func (p *savingPool) replaceOwner() {
	for i, k := range p.Agent(submitter).Keepers(p.t.Context()).Keepers {
		if k.State == api.KeeperLeader {
			p.Kill(4 + i)
			return
		}
	}

	p.Kill(submitter)
	p.Restart(p.t, submitter)
	p.api = p.Agent(submitter).APIHandler()
}

func TestDetachedSingleAttemptOutlastsOutageAndItsMaster(t *testing.T) {
	for name, keepers := range map[string][]string{"restart": nil, "new leader": {"n4", "n5", "n6"}} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, keepers == nil)
			inSavingPool(t, keepers, func(t *testing.T, p *savingPool) {
				id := p.run(0, "submit -q -detach -attempts 1 -on n2 train")
				program := p.next("")

				p.unplug(2)
				time.Sleep(10 * time.Second)
				p.replaceOwner()
				p.outage(2)

				if got := p.status(id).State; got != tasks.StateRunning {
					t.Fatalf("the task is %s, want running", got)
				}
				program.exit <- 0
				p.run(0, "wait %s", id)
			})
		})
	}
}

// shellHost runs programs that read their keys, and ignore a hang-up.
type shellHost struct {
	trainingHost
	ended chan struct{}
}

func (h shellHost) RunProgram(ctx context.Context, _ *execution.Attempt, spec *process.Spec) tasks.Outcome {
	if spec.Stdin != nil {
		go io.Copy(io.Discard, spec.Stdin)
	}

	<-ctx.Done()
	h.ended <- struct{}{}
	return (&process.Exit{Stopped: process.Reason(ctx)}).Outcome(ctx)
}

func TestTerminalOutlastsOnlySilence(t *testing.T) {
	outage := func(p *savingPool) { p.outage(submitter) }
	kill := func(p *savingPool) { p.Kill(submitter) }
	killInOutage := func(p *savingPool) {
		p.unplug(submitter)
		time.Sleep(20 * time.Second)
		p.Kill(submitter)
		p.Net.HealAll()
	}

	for name, c := range map[string]struct {
		event      func(*savingPool)
		setup      *tasks.Setup
		fixedLease bool // of the worker
		ends       bool
	}{
		"outage":              {event: outage},
		"outage in the setup": {event: outage, setup: &tasks.Setup{Line: "prepare"}},
		"fixed lease":         {event: outage, fixedLease: true, ends: true},
		"killed agent":        {event: kill, ends: true},
		"killed in the setup": {event: kill, setup: &tasks.Setup{Line: "prepare"}, ends: true},
		"killed in an outage": {event: killInOutage, ends: true},
	} {
		t.Run(name, func(t *testing.T) {
			ended := make(chan struct{}, 1)
			configure := func(i int, cfg *agent.Config) {
				cfg.Network = shellHost{cfg.Network.(trainingHost), ended}
				cfg.FixedLease = c.fixedLease && i == 2
			}

			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				stream := strings.Repeat("a", 64)
				stdin, keys := io.Pipe()
				defer keys.Close()
				go p.Agent(submitter).PutStream(t.Context(), stream, stdin)

				shell := tasks.Task{Kind: tasks.Command, Argv: []string{"sh"}, Setup: c.setup, StdinStream: stream, Terminal: &tasks.Terminal{}}
				s := tasks.Submission{Task: shell, Target: tasks.On("n2"), Options: tasks.DefaultOptions()}
				s.Options.Attempts = 1
				_, follower, err := p.Agent(submitter).SubmitFollowed(t.Context(), s)
				p.must(err)
				defer follower.Close()

				time.Sleep(5 * time.Second)
				c.event(p)
				time.Sleep(5 * time.Second)

				if got := len(ended) > 0; got != c.ends {
					t.Errorf("the program has ended: %t, want %t", got, c.ends)
				}
			}, configure)
		})
	}
}

func TestFixedLeaseEndsSessionWithFailedNode(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.run(0, "submit -q -detach -on n2 train")
		p.next("")

		began := time.Now()
		time.AfterFunc(5*time.Second, func() { p.unplug(2) })
		p.run(125, "exec %s idle", id)

		if took := time.Since(began); took < 5*time.Second || took > time.Minute {
			t.Errorf("exec has ended after %v, want soon after the cut", took)
		}
	}, func(_ int, cfg *agent.Config) {
		cfg.Network = execHost{cfg.Network.(trainingHost), make(chan tasks.StopReason, 1)}
		cfg.FixedLease = true
	})
}
