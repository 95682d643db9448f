//go:build integration

package scenarios

import (
	"context"
	"log"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// poolLog collects the log of several agents.
type poolLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *poolLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *poolLog) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (l *poolLog) use(_ int, cfg *agent.Config) { cfg.Logger = log.New(l, "", 0) }

func TestEachAgentLogsAFailedMemberOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var lines poolLog
		c := agenttest.New(t, 4, lines.use)
		c.WaitMembers(t)

		c.Kill(4)
		time.Sleep(90 * time.Second)
		if failed, unreached := lines.count("member failed"), lines.count("worker not reached"); failed != 3 || unreached != 0 {
			t.Errorf("%d lines about the failure and %d warnings of masters, want 3 and 0", failed, unreached)
		}
	})
}

func TestNewLinkIsLoggedOnlyForDebugging(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nothing := tasks.NewFunc("nothing", func(context.Context, int) (int, error) { return 0, nil })

		var lines poolLog
		c := agenttest.New(t, 2, lines.use, func(_ int, a *agent.Agent) { a.Handle(nothing) })
		c.WaitMembers(t)

		task, err := nothing.Task(0)
		if err != nil {
			t.Fatal(err)
		}
		run, err := c.Agent(1).Submit(t.Context(), agentlab.Submission(task, tasks.All()))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := run.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}

		if all, debug := lines.count("wire: link up"), lines.count("[DEBUG] wire: link up"); all == 0 || debug != all {
			t.Errorf("%d of %d lines about new links have the level DEBUG, want all", debug, all)
		}

		c.Reset(1, 2)
		time.Sleep(time.Second)
		if n := lines.count("[INFO] wire: link down"); n == 0 {
			t.Error("the log doesn't report the broken link")
		}
	})
}

func TestLinksOfARunOnAllCloseExceptThoseWithTasks(t *testing.T) {
	suite.Long(t)
	synctest.Test(t, func(t *testing.T) {
		const agents, quiet = 20, 5 * time.Minute
		nap := tasks.NewFunc("nap", func(_ context.Context, d time.Duration) (bool, error) {
			time.Sleep(d)
			return true, nil
		})

		var lines poolLog
		c := agenttest.New(t, agents, lines.use, func(_ int, a *agent.Agent) { a.Handle(nap) })
		c.WaitMembers(t)

		runOnAll := func(d time.Duration) {
			task, err := nap.Task(d)
			if err != nil {
				t.Fatal(err)
			}
			s := agentlab.Submission(task, tasks.All())
			s.Options.Expect = agents
			run, err := c.Agent(1).Submit(t.Context(), s)
			if err != nil {
				t.Fatal(err)
			}

			results, _ := run.Wait(t.Context())
			for _, r := range results {
				if r.State != tasks.StateDone {
					t.Errorf("the task on %s is %s: %s", r.Worker, r.State, r.Text)
				}
			}
		}

		runOnAll(quiet)
		if n := lines.count("link down"); n != 0 {
			t.Errorf("%d ends of links went down while their tasks ran, want none", n)
		}

		time.Sleep(quiet)
		if n := lines.count("link down"); n != 2*(agents-1-16) {
			t.Errorf("%d ends of links went down without tasks, want those of all but 16 links", n)
		}
		if n := lines.count("[INFO] wire: link down"); n != 0 {
			t.Errorf("%d lines report unused links that were closed, want none above DEBUG", n)
		}
		runOnAll(0)
	})
}
