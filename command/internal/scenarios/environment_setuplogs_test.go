//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// installingHost is a host in memory whose command "work" prints a line. Its setups are:
//
//	a duration  prints a line before and after that time
//	a number    fails that often
//	flood       prints a million bytes
type installingHost struct {
	*memnet.Host
	setups *atomic.Int32
}

func (h installingHost) RunProgram(ctx context.Context, _ *execution.Attempt, spec *process.Spec) tasks.Outcome {
	if spec.Argv[0] == "work" {
		io.WriteString(spec.Stdout, "worked\n")
		return tasks.Outcome{}
	}

	line := spec.Argv[len(spec.Argv)-1]
	if line == "flood" {
		io.WriteString(spec.Stdout, strings.Repeat("123456789\n", 100_000))
	}
	io.WriteString(spec.Stdout, "resolving\n")

	lasts, _ := time.ParseDuration(line)
	select {
	case <-time.After(max(lasts, time.Second)):
	case <-ctx.Done():
		return process.Failure(ctx, context.Cause(ctx))
	}

	if failures, _ := strconv.Atoi(line); int(h.setups.Add(1)) <= failures {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}
	io.WriteString(spec.Stderr, "installed\n")
	return tasks.Outcome{}
}

// withInstallers runs a test on a master and workers with two slots.
func withInstallers(t *testing.T, workers int, test func(p *pool)) {
	synctest.Test(t, func(t *testing.T) {
		secretFile := filepath.Join(t.TempDir(), "secret")
		if err := (secret.Chain{{Secret: secret.New()}}).Save(secretFile); err != nil {
			t.Fatal(err)
		}

		p := &pool{t: t}
		p.Cluster = agenttest.New(t, 1+workers, agenttest.KeepState(t), func(i int, cfg *agent.Config) {
			cfg.Network = installingHost{cfg.Network.(*memnet.Host), new(atomic.Int32)}
			cfg.SecretFile = secretFile
			cfg.Slots = 2
			if i == submitter {
				cfg.Roles = []membership.Role{membership.RoleMaster}
			}
		})
		p.api = p.Agent(submitter).APIHandler()
		p.WaitMembers(t)
		test(p)
	})
}

func (p *pool) runWords(line string) answer { return p.scagent(strings.Fields(line)...) }

func (p *pool) wantStreams(line, stdout, stderr string) {
	p.t.Helper()
	if got := p.runWords(line); got != (answer{0, stdout, stderr}) {
		p.t.Errorf("%s = %#v, want %q and %q", line, got, stdout, stderr)
	}
}

func (p *pool) restartOwnerOfSetups() {
	p.Kill(submitter)
	p.Restart(p.t, submitter)
	p.api = p.Agent(submitter).APIHandler()
	time.Sleep(10 * time.Second)
}

const (
	setupBegun = "setup on n2: resolving\n"
	setupEnded = setupBegun + "setup on n2: installed\n"
)

func TestSetupOutputIsShownWhileItHangsAndAfterCancel(t *testing.T) {
	withInstallers(t, 1, func(p *pool) {
		id := p.runWords("map -q -detach -setup 1h work ::: 1 2 3").stdout
		sharing := p.runWords("submit -q -detach -slots 0 -setup 1h work").stdout
		time.Sleep(5 * time.Second)

		missing := "scagent: warning: missing 3 of 3 results, because the job hasn't finished\nscagent: hint: follow it with: scagent attach " + id[len(id)-9:]
		p.wantStreams("logs "+id, "", setupBegun+missing)
		p.wantStreams("logs "+sharing, "", setupBegun)
		if got := p.runWords("status " + id).stdout; !strings.Contains(got, " s: resolving\n") {
			t.Errorf("status prints %q, want the last line of the setup", got)
		}

		p.restartOwnerOfSetups()
		p.wantStreams("logs "+id, "", setupBegun+missing)

		p.runWords("cancel " + id)
		time.Sleep(time.Second)
		p.restartOwnerOfSetups()
		p.wantStreams("logs -stream setup "+id, setupBegun, "")
	})
}

func TestSetupOutputStaysApartFromThatOfTasks(t *testing.T) {
	withInstallers(t, 1, func(p *pool) {
		id := p.runWords("submit -q -detach -setup 5s work").stdout
		p.wantStreams("logs -f "+id, "worked\n", setupEnded)
		p.wantStreams("logs "+id, "worked\n", "")

		p.restartOwnerOfSetups()
		p.api = p.Agent(2).APIHandler()
		p.wantStreams("logs -stream setup "+id, setupEnded, "")
	})
}

func TestSetupOutputCanBeFollowed(t *testing.T) {
	withInstallers(t, 1, func(p *pool) {
		id := p.runWords("map -q -detach -setup 9s work ::: 1").stdout
		p.wantStreams("logs -f -stream setup "+id, setupEnded, "")
	})
}

func TestSetupOutputKeepsItsEnd(t *testing.T) {
	withInstallers(t, 1, func(p *pool) {
		id := p.runWords("submit -q -detach -setup flood work").stdout
		p.runWords("wait " + id)

		got := p.runWords("logs -stream setup -no-prefix " + id)
		hasEnd := len(got.stdout) == tasks.MaxSetupLogBytes && strings.HasSuffix(got.stdout, "installed\n")
		if !hasEnd || !strings.Contains(got.stderr, "934484 bytes of output omitted") {
			t.Errorf("logs prints %d bytes and says %q, want the last 64 KiB and a note", len(got.stdout), got.stderr)
		}
	})
}

func TestSetupOutputHidesSecrets(t *testing.T) {
	withInstallers(t, 1, func(p *pool) {
		task := tasks.Task{Kind: tasks.Command, Argv: []string{"work"}, Setup: &tasks.Setup{Line: "1s"}}
		task.SecretEnv = map[string]string{"TOKEN": "resolving"}
		run, err := p.Agent(submitter).Submit(p.t.Context(), tasks.Submission{Task: task, Options: tasks.DefaultOptions()})
		if err != nil {
			p.t.Fatal(err)
		}

		p.wantStreams(fmt.Sprint("logs -f -stream setup -no-prefix ", run.ID()), "***\ninstalled\n", "")
	})
}

func TestSetupHasItsLimitAndRetries(t *testing.T) {
	for _, c := range []struct {
		line   string
		status int
		says   string
	}{
		{"submit -timeout 2s -setup 5s work", 125, "timed out after 2s"},
		{"submit -timeout 2s -setup-timeout 9s -setup 5s work", 0, ""},
		{"submit -timeout 9s -setup-timeout 3s -setup 5s work", 125, "timed out after 3s"},
		{"submit -retry 2 -setup 2 work", 0, "retry 2 of 2"},
		{"submit -retry 2 -setup 3 work", 125, "error: setup failed on "},
		{"submit -retry 1 -retry-wait 2m -setup 1 work", 0, "retry 1 of 1"},
		{"submit -all -retry 2 -setup 2 work", 0, ""},
		{"submit -all -retry 1 -setup 2 work", 2, "setup failed"},
		{"map -retry 2 -retry-wait 0s -setup 2 work ::: 1 2 3 4 5 6 7 8", 0, "retry 2 of 2"},
		{"map -retry 2 -setup 3 work ::: 1 2 3 4 5 6 7 8", 125, "setup failed"},
	} {
		t.Run(c.line, func(t *testing.T) {
			withInstallers(t, 2, func(p *pool) {
				if got := p.runWords(c.line); got.status != c.status || !strings.Contains(got.stderr, c.says) {
					t.Errorf("got %#v, want status %d and %q", got, c.status, c.says)
				}
			})
		})
	}
}

func TestSetupOutputIsStoredByKeepers(t *testing.T) {
	withInstallers(t, 1, func(p *pool) {
		if got := p.runWords("keep n1"); got.status != 0 {
			p.t.Fatalf("keep = %#v", got)
		}

		id := p.runWords("submit -q -detach -setup 1s work").stdout
		p.runWords("wait " + id)
		p.wantStreams("logs -stream setup "+id, setupEnded, "")

		time.Sleep(time.Second)
		p.restartOwnerOfSetups()
		p.wantStreams("logs -stream setup "+id, setupEnded, "")
	})
}
