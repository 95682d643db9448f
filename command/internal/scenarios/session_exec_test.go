//go:build integration

package scenarios

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// execHost is a trainingHost with three more programs. "pwd" prints its directory.
// "copy WORD" copies its input, prints the word to standard error
// and exits with 3. "idle" reads nothing, and reports why it was stopped.
type execHost struct {
	trainingHost
	stopped chan tasks.StopReason
}

func (h execHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	switch spec.Argv[0] {
	case "copy":
		io.Copy(spec.Stdout, spec.Stdin)
		io.WriteString(spec.Stderr, spec.Argv[1])
		return (&process.Exit{Status: 3}).Outcome(ctx)
	case "pwd":
		io.WriteString(spec.Stdout, spec.Dir)
		return (&process.Exit{}).Outcome(ctx)
	case "idle":
		<-ctx.Done()
		h.stopped <- process.Reason(ctx)
		return (&process.Exit{Stopped: process.Reason(ctx)}).Outcome(ctx)
	}
	return h.trainingHost.RunProgram(ctx, a, spec)
}

// execPool is a pool in which a task runs on n2.
type execPool struct {
	*savingPool
	id      string
	program *trainer
	stopped chan tasks.StopReason
}

func inExecPool(t *testing.T, keepers []string, test func(*testing.T, *execPool)) {
	p := &execPool{}
	withPrograms := func(i int, cfg *agent.Config) {
		if i == 2 {
			p.stopped = make(chan tasks.StopReason, 1)
			cfg.Network = execHost{cfg.Network.(trainingHost), p.stopped}
		}
	}

	inSavingPool(t, keepers, func(t *testing.T, pool *savingPool) {
		p.savingPool = pool
		p.id = p.run(0, "submit -q -detach -on n2 train")
		p.program = p.next("")
		test(t, p)
	}, withPrograms)
}

// console returns a console on the host of an agent.
func (p *savingPool) console(node int, stdin string) *cmdtest.Console {
	c := cmdtest.NewConsole(stdin)
	api := p.Agent(node).APIHandler()
	untilKilled := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.Agent(node) == nil {
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(w, r)
	})

	c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(untilKilled), nil }
	return c
}

func (p *execPool) wantRefusal(id, want string) {
	p.t.Helper()
	if said := p.run(125, "exec %s -- copy x", id); !strings.Contains(said, want) {
		p.t.Errorf("exec says %q, want %q", said, want)
	}
}

func TestExecCopiesExactStreamsFromEachHost(t *testing.T) {
	input := make([]byte, 3<<20)
	rand.Read(input)

	for _, keepers := range [][]string{nil, {"n4"}} {
		inExecPool(t, keepers, func(t *testing.T, p *execPool) {
			for node := 1; node <= 3; node++ {
				c := p.console(node, string(input))
				status := command.Run(&c.Env, []string{"exec", p.id, "--", "copy", "\xff\r"})
				if status != 3 || c.Out.String() != string(input) || c.Err.String() != "\xff\r" {
					t.Errorf("exec on n%d = %d, %d bytes, %q; want 3, the input and the argument", node, status, len(c.Out.String()), c.Err.String())
				}
			}

			p.program.exit <- 0
			p.run(0, "wait %s", p.id)
			p.wantRefusal(p.id, "has already finished")
		})
	}
}

func TestExecEntersNewestRound(t *testing.T) {
	inExecPool(t, nil, func(t *testing.T, p *execPool) {
		p.program.exit <- 1
		p.run(1, "wait %s", p.id)
		p.wantRefusal(p.id, "scagent retry -keep-failed 1h")

		task := p.status(p.id).ID.String()
		p.run(0, "retry %s", task)
		p.next("")
		for _, id := range []string{p.id, task, p.id[len(p.id)-8:]} {
			p.run(3, "exec %s -- copy x", id)
		}
	})
}

func TestPrintedExecLineEntersItsDirectoryAfterRetries(t *testing.T) {
	inExecPool(t, nil, func(t *testing.T, p *execPool) {
		for _, submit := range []string{"submit -q -detach -on n2 -keep-failed 1h train", "map -q -detach -on n2 -keep-failed 1h train ::: a"} {
			job := p.run(0, "%s", submit)

			dirs := map[string]string{}
			for range 3 {
				program, said := p.failWithLog("wait " + job)
				_, rest, _ := strings.Cut(said, "scagent exec ")
				dirs[program.dir] = strings.Fields(rest)[0]
				p.run(0, "retry %s", job)
			}
			p.next("").exit <- 0
			p.run(0, "wait %s", job)

			for dir, id := range dirs {
				if got := p.run(0, "exec %s pwd", id); got != dir {
					t.Errorf("exec %s enters %q, want %q", id, got, dir)
				}
			}
		}
	})
}

func TestExecListsTasksOfJob(t *testing.T) {
	inExecPool(t, nil, func(t *testing.T, p *execPool) {
		job := p.run(0, "map -q -detach -on n2 train ::: first second")
		p.next("")

		said := p.run(125, "exec %s", job)
		before, _, found := strings.Cut(said, " (first, running on n2)")
		if !found || strings.Contains(said, "second") {
			t.Fatalf("exec says %q, want only the running task", said)
		}
		p.run(3, "exec %s -- copy x", before[strings.LastIndex(before, " "):])

		p.wantRefusal(p.run(0, "submit -q -detach -on n2 train"), "hasn't started yet")
	})
}

func TestExecLeavesNoCommandBehind(t *testing.T) {
	const lost = "lost the connection to worker n2"
	for _, c := range []struct {
		name   string
		event  func(*execPool, *cmdtest.Console)
		reason tasks.StopReason
		status int
		says   string
	}{
		{"interrupt", func(_ *execPool, c *cmdtest.Console) { c.SignalQueue <- os.Interrupt }, tasks.StopInterrupt, 130, ""},
		{"end of the task", func(p *execPool, _ *cmdtest.Console) { p.program.exit <- 0 }, tasks.StopKill, 130, "ended"},
		{"reset", func(p *execPool, _ *cmdtest.Console) { p.Reset(2, 3) }, tasks.StopKill, 125, lost},
		{"killed agent", func(p *execPool, _ *cmdtest.Console) { p.Kill(3) }, tasks.StopKill, 125, "the local agent at"},
		{"stopping agent", func(p *execPool, _ *cmdtest.Console) {
			p.Reset(2, 3)
			time.Sleep(time.Second)
			p.Kill(3)
		}, tasks.StopKill, 125, "the local agent at"},
		{"silence", func(p *execPool, _ *cmdtest.Console) { p.Cut(1, 3); p.Cut(2, 3) }, tasks.StopKill, 125, lost},
	} {
		t.Run(c.name, func(t *testing.T) {
			inExecPool(t, nil, func(t *testing.T, p *execPool) {
				console := p.console(3, "")
				console.Stdin = rand.Reader // fills the window
				time.AfterFunc(time.Minute, func() { c.event(p, console) })

				status := command.Run(&console.Env, []string{"exec", p.id, "--", "idle"})
				if said := console.Err.String(); status != c.status || !strings.Contains(said, c.says) {
					t.Errorf("exec = %d, %q; want %d, %q", status, said, c.status, c.says)
				}
				if got := <-p.stopped; got != c.reason {
					t.Errorf("the command was stopped by %s, want %s", got, c.reason)
				}
			})
		})
	}
}

func TestExecEndsWithItsClient(t *testing.T) {
	inExecPool(t, nil, func(t *testing.T, p *execPool) {
		for node := 1; node <= 2; node++ {
			cl := client.ForHandler(p.Agent(node).APIHandler())
			defer cl.Close()

			x, err := cl.Exec(t.Context(), p.status(p.id).ID, api.ExecRequest{Argv: []string{"idle"}})
			p.must(err)
			time.AfterFunc(time.Second, x.Close)
			x.Attach(rand.Reader, io.Discard, io.Discard)

			if got := <-p.stopped; got != tasks.StopKill {
				t.Errorf("the command from n%d was stopped by %s, want kill", node, got)
			}
		}

		if got := p.status(p.id).State; got != tasks.StateRunning {
			t.Errorf("the task is %s, want running", got)
		}
	})
}

func TestExecNeedsNoDashesBeforeCommand(t *testing.T) {
	inExecPool(t, nil, func(t *testing.T, p *execPool) {
		if got := p.run(3, "exec %s copy -h", p.id); got != "-h" {
			t.Errorf("the command got the argument %q, want -h", got)
		}
		p.wantRefusal(p.id+" -it", "put flags before the ID")
	})
}
