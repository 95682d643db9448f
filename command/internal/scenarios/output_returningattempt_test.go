//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// writer is the program of an attempt, which prints what the test gives it.
type writer struct {
	node  int
	texts chan string // the program succeeds when this is closed
}

// print lets the program write a text, and waits until followers can have it.
func (w *writer) print(text string) {
	w.texts <- text
	time.Sleep(time.Second)
}

// writingHost is a host in memory whose programs are writers.
type writingHost struct {
	*memnet.Host
	node    int
	started chan *writer
}

func (h writingHost) RunProgram(ctx context.Context, a *execution.Attempt, _ *process.Spec) tasks.Outcome {
	w := &writer{node: h.node, texts: make(chan string, 10)}
	h.started <- w

	for {
		select {
		case text, more := <-w.texts:
			if !more {
				return tasks.Outcome{}
			}
			io.WriteString(a.Stdout, text)
		case <-ctx.Done():
			return (&process.Exit{Stopped: process.Reason(ctx)}).Outcome(ctx)
		}
	}
}

// followWriters runs a command line beside play, which gets the programs as they start. "logs" follows a detached task.
func followWriters(t *testing.T, line string, play func(p *pool, started <-chan *writer)) (got answer) {
	synctest.Test(t, func(t *testing.T) {
		started := make(chan *writer, 10)
		p := &pool{t: t}
		p.Cluster = agenttest.New(t, 3, agenttest.KeepState(t), func(i int, cfg *agent.Config) {
			cfg.Network = writingHost{cfg.Network.(*memnet.Host), i, started}
			if i == submitter {
				cfg.Roles = []membership.Role{membership.RoleMaster}
			}
		})
		p.api = p.Agent(submitter).APIHandler()
		p.WaitMembers(t)

		args := strings.Fields(line)
		if args[0] == "logs" {
			args = append(args, strings.TrimSpace(p.scagent("submit", "-q", "-detach", "write").stdout))
		}

		ended := make(chan answer)
		go func() { ended <- p.scagent(args...) }()
		time.Sleep(time.Second)

		play(p, started)
		got = <-ended
	})
	return got
}

// isolate cuts a worker off from all other hosts, until HealAll.
func (p *pool) isolate(node int) {
	for i := 1; i <= p.Len(); i++ {
		if i != node {
			p.Cut(i, node)
		}
	}
}

// numberedLines returns the lines with the numbers from first up to end, each of 100 bytes.
func numberedLines(first, end int) string {
	var b strings.Builder
	for i := first; i < end; i++ {
		fmt.Fprintf(&b, "%099d\n", i)
	}
	return b.String()
}

// olderWins lets the first attempt print before its worker is cut off, then the second one. The first returns, prints the
// rest, and succeeds.
func olderWins(before, second, rest string) func(*pool, <-chan *writer) {
	return func(p *pool, started <-chan *writer) {
		older := <-started
		older.print(before)
		p.isolate(older.node)

		(<-started).print(second)
		p.Net.HealAll()
		time.Sleep(time.Minute)

		older.print(rest)
		close(older.texts)
	}
}

func TestOlderAttemptWinsWithAllOfItsLongOutput(t *testing.T) {
	before, rest := numberedLines(0, 15_000), numberedLines(15_000, 17_000)
	whole := before + rest

	printers := []string{"submit write", "map -lb write ::: a", "logs -f"}
	holders := []string{"submit -group write", "map write ::: a"}
	all := append(printers, holders...)

	for _, c := range []struct {
		name   string
		second string
		lines  []string
	}{
		{"the newer one is behind", numberedLines(0, 100), all},
		{"the newer one is ahead", numberedLines(0, 16_000), all},
		{"the newer one is silent", "", all},
		{"the newer one differs", "other\n", holders},
	} {
		for _, line := range c.lines {
			t.Run(c.name+"/"+line, func(t *testing.T) {
				suite.ThoroughUnless(t, line == c.lines[0])
				got := followWriters(t, line, olderWins(before, c.second, rest))
				warns := strings.Contains(got.stderr, "ignore") || strings.Contains(got.stderr, "are missing")
				if got.status != 0 || got.stdout != whole || warns {
					t.Errorf("status %d, %d bytes, and the messages %q; want the %d bytes of one attempt, and no warning", got.status, len(got.stdout), got.stderr, len(whole))
				}
			})
		}
	}
}

func TestOlderAttemptThatIsPrintedAgainIsWhole(t *testing.T) {
	before := numberedLines(0, 15_000)

	for _, c := range []struct{ name, second, printed string }{
		{"the newer one differs", numberedLines(1, 1000), numberedLines(1, 1000)},
		{"the newer one continues otherwise", numberedLines(0, 16_000), numberedLines(15_000, 16_000)},
	} {
		got := followWriters(t, "submit write", olderWins(before, c.second, "end\n"))
		if want := before + c.printed + before + "end\n"; got.stdout != want || strings.Contains(got.stderr, "are missing") {
			t.Errorf("%s: %d bytes, and the messages %q; want %d without a cut", c.name, len(got.stdout), got.stderr, len(want))
		}
	}
}

func TestLogsNamesOutputThatWorkerHasDropped(t *testing.T) {
	whole := numberedLines(0, 30_000)
	got := followWriters(t, "logs -f", func(p *pool, started <-chan *writer) {
		w := <-started

		// A file in the place of its directory prevents a spool.
		if err := os.WriteFile(filepath.Join(p.Agent(w.node).Info().StateDir, "spools"), nil, 0o600); err != nil {
			p.t.Error(err)
		}

		p.isolate(submitter)
		time.Sleep(10 * time.Second)

		w.print(whole)
		p.Net.HealAll()
		time.Sleep(time.Minute)
		close(w.texts)
	})

	if note := fmt.Sprint(len(whole)-len(got.stdout), " bytes are missing from the middle of stdout"); !strings.Contains(got.stderr, note) {
		t.Errorf("logs prints %d of %d bytes, and says %q; want %q", len(got.stdout), len(whole), got.stderr, note)
	}
}

func TestOlderAttemptIsNotSaidToStartAgain(t *testing.T) {
	for _, line := range []string{"submit write", "submit -group write", "logs -f"} {
		got := followWriters(t, line, olderWins("one\n", "other\n", "two\n")).stderr

		namesBoth := strings.Contains(got, " (attempt 2)") && strings.Contains(got, "switched back to attempt 1")
		if !namesBoth || strings.Contains(got, " (attempt 1)") {
			t.Errorf("%s says %q; want the start of attempt 2, and the return to attempt 1", line, got)
		}
	}
}

func TestOlderAttemptThatWinsCallsItsRivalLater(t *testing.T) {
	followWriters(t, "tasks", func(p *pool, started <-chan *writer) {
		id := strings.TrimSpace(p.scagent("submit", "-q", "-detach", "write").stdout)
		olderWins("one\n", "other\n", "two\n")(p, started)
		p.scagent("wait", id)

		for _, command := range []string{"status", "logs"} {
			if got := p.scagent(command, id); !strings.Contains(got.stdout+got.stderr, "a later attempt") {
				p.t.Errorf("%s = %+v; want it to name the output of a later attempt", command, got)
			}
		}
	})
}

func TestReturningAttemptLeavesStartTimeOfItsRival(t *testing.T) {
	followWriters(t, "tasks", func(p *pool, started <-chan *writer) {
		id := strings.TrimSpace(p.scagent("submit", "-q", "-detach", "write").stdout)
		olderWins("one\n", "other\n", "two\n")(p, started)
		p.scagent("wait", id)

		var status api.TaskStatus
		text := p.scagent("status", "-json", id).stdout
		if err := json.Unmarshal([]byte(text), &status); err != nil || len(status.Attempts) != 2 {
			p.t.Fatalf("status = %s (%v); want two attempts", text, err)
		}
		if apart := status.Attempts[1].StartedAt.Sub(status.Attempts[0].StartedAt.Time); apart.Abs() < 2*time.Second {
			p.t.Errorf("the attempts started %v apart; want the time of the silence", apart)
		}
	})
}

func TestRestartedAgentSaysThatUnreachedWorkerMayRunTheTask(t *testing.T) {
	followWriters(t, "tasks", func(p *pool, started <-chan *writer) {
		id := strings.TrimSpace(p.scagent("submit", "-q", "-detach", "write").stdout)
		w := <-started
		w.print("one\n")
		p.isolate(w.node)

		p.Kill(submitter)
		p.Restart(p.t, submitter)
		p.api = p.Agent(submitter).APIHandler()
		time.Sleep(time.Second)

		if got, want := p.scagent("status", id).stdout, "attempt 1 may still be running there"; !strings.Contains(got, want) {
			p.t.Errorf("status prints\n%s\nwant %q", got, want)
		}
	})
}

func TestTaskWithCheckpointGetsOneNoticeWhenItMoves(t *testing.T) {
	got := followWriters(t, "submit -checkpoint state write", func(p *pool, started <-chan *writer) {
		first := <-started
		first.print("step 1\n")
		p.Kill(first.node)

		second := <-started
		second.print("step 2\n")
		close(second.texts)
	})

	if got.stdout != "step 1\nstep 2\n" || strings.Count(got.stderr, "restarted") != 1 || !strings.Contains(got.stderr, "from its last checkpoint") {
		t.Errorf("submit = %+v; want both steps, and one notice that names the checkpoint", got)
	}
}

func TestCancelNamesSilentWorkerOfItsJob(t *testing.T) {
	for _, line := range []string{"submit -q -detach write", "map -q -detach write ::: a"} {
		followWriters(t, "tasks", func(p *pool, started <-chan *writer) {
			submit := func() string { return strings.TrimSpace(p.scagent(strings.Fields(line)...).stdout) }

			id := submit()
			older := <-started
			older.print("one\n")
			p.isolate(older.node)
			time.Sleep(30 * time.Second)

			if got := p.scagent("cancel", submit()); got.status != 0 || strings.Contains(got.stderr, "isn't responding") {
				p.t.Errorf("%s: cancel of another job = %+v; want no silent worker", line, got)
			}

			want := fmt.Sprint(older.node, " isn't responding, so its cancelled tasks may run until it reconnects")
			if got := p.scagent("cancel", id); got.status != 0 || !strings.Contains(got.stderr, want) {
				p.t.Errorf("%s: cancel = %+v; want %q", line, got, want)
			}
		})
	}
}
