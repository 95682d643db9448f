//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
)

// chatter is a function that writes many lines over 15 minutes, and a few to standard error between them.
type chatter struct{ starts, ends atomic.Int32 }

const chatterLines = 60_000

func chatterLine(i int) string { return fmt.Sprintf("%099d\n", i) }

func (*chatter) FuncName() string { return "chatter" }

func (c *chatter) Handler() function.Handler {
	return func(ctx context.Context, _ []byte, _ tasks.Encoding) ([]byte, error) {
		a := function.AttemptOf(ctx)
		c.starts.Add(1)
		for i := 0; i < chatterLines && ctx.Err() == nil; i++ {
			if i%(chatterLines/3) == 0 {
				time.Sleep(5 * time.Minute)
				fmt.Fprintln(a.Stderr, "at", i)
			}
			fmt.Fprint(a.Stdout, chatterLine(i))
		}

		c.ends.Add(1)
		return []byte("null"), ctx.Err()
	}
}

func onlyWorker(worker int) agenttest.Option {
	return func(i int, cfg *agent.Config) {
		if i != worker {
			cfg.Roles = []membership.Role{membership.RoleMaster}
		}
	}
}

func TestDetachedTaskEndsWhileItsMasterIsOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &chatter{}
		c := agenttest.New(t, 2, agenttest.KeepState(t), onlyWorker(2), func(_ int, a *agent.Agent) { a.Handle(f) })
		c.WaitMembers(t)

		s, err := agentlab.ClientOf(t, c, 1).Submit(t.Context(), api.SubmitRequest{Task: api.TaskSpec{Kind: tasks.Function, Name: "chatter"}})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.Kill(1)

		time.Sleep(16 * time.Minute)
		if f.ends.Load() != 1 {
			t.Fatal("the task has not ended without its master")
		}

		c.Restart(t, 1)
		time.Sleep(time.Minute)
		r, err := c.Agent(1).Task(s.Tasks[0].ID)
		if err != nil || r.State != tasks.StateDone || f.starts.Load() != 1 {
			t.Fatalf("the task is %s after %d starts, error %v; want done after one", r.State, f.starts.Load(), err)
		}

		// The stored output is that of an undisturbed task.
		var all strings.Builder
		for i := range chatterLines {
			all.WriteString(chatterLine(i))
		}
		whole := all.String()
		want := whole[:64<<10] + whole[len(whole)-960<<10:]

		if string(r.Stdout) != want || int(r.StdoutCut) != len(whole)-len(want) {
			t.Errorf("stdout has %d bytes, and %d are cut; want the first and last %d of %d", len(r.Stdout), r.StdoutCut, len(want), len(whole))
		}
		if got, want := string(r.Stderr), "at 0\nat 20000\nat 40000\n"; got != want || r.StderrCut != 0 {
			t.Errorf("stderr is %q, and %d bytes are cut; want %q", got, r.StderrCut, want)
		}
	})
}

func TestCancelledDetachedTaskStopsWhenItsWorkerReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, func(s *tasks.Submission) {
			s.Options.Detached = true
			s.Options.GiveUp = 10 * time.Second
		})

		d.Cut(1, 2)
		if _, err := agentlab.ClientOf(t, d.Cluster, 1).Cancel(t.Context(), d.id, tasks.StopCancel); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		d.awaitTasks(t, 2, 1)

		d.Heal(1, 2)
		d.WaitMembers(t)
		d.awaitTasks(t, 2, 0)
	})
}

func TestRemovalEndsTasksOfHostAndJobsThatWaitForThem(t *testing.T) {
	t.Parallel()
	for _, keepers := range []bool{false, true} {
		t.Run(fmt.Sprint("keepers=", keepers), func(t *testing.T) {
			g := &agentlab.Gate{} // it never opens
			inLastingPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
				first, err := agentlab.ClientOf(t, p.Cluster, 3).Submit(t.Context(), api.SubmitRequest{Task: api.TaskSpec{Kind: tasks.Function, Name: "gate"}})
				if err != nil {
					t.Fatal(err)
				}
				if keepers {
					p.Keep("n1")
				}

				c := agentlab.ClientOf(t, p.Cluster, 1)
				later := api.SubmitRequest{Task: agentlab.NapTask(1)}
				later.Options.After = &[]tasks.ID{first.Run}
				second, err := c.Submit(t.Context(), later)
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)

				running := func() int {
					on1, _ := p.Agent(1).TasksHere(t.Context())
					on2, _ := p.Agent(2).TasksHere(t.Context())
					return len(on1) + len(on2)
				}
				if n := running(); n != 1 {
					t.Fatalf("%d tasks run before the removal, want one", n)
				}

				if _, err := c.Remove(t.Context(), api.RemoveRequest{Hosts: []string{"n3"}}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				if n := running(); n != 0 {
					t.Errorf("%d tasks run after the removal, want none", n)
				}

				_, err = c.Run(t.Context(), first.Run)
				hasCode(t, err, http.StatusNotFound, api.CodeUnknownTask, "submitted on n3, which was removed from the pool")

				time.Sleep(15 * time.Second)
				if o, err := c.Run(t.Context(), second.Run); err != nil || o.Cancelled != 1 {
					t.Errorf("the waiting job is %+v, %v; want it cancelled", o.RunSummary, err)
				}
			}, func(_ int, a *agent.Agent) { a.Handle(g) })
		})
	}
}
