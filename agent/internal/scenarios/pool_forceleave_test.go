//go:build integration

package scenarios

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestForceLeaveRemovesMemberEverywhere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 3)
		c.WaitMembers(t)
		listed := func(i int) bool {
			return slices.ContainsFunc(c.Agent(i).APIMembers(), func(m api.Member) bool { return m.Name == "n3" })
		}
		if _, err := agentlab.ClientOf(t, c, 1).ForceLeave(t.Context(), "n3"); err == nil || api.ErrorOf(err).Code != api.ErrorOf(membership.ErrPresent).Code {
			t.Errorf("ForceLeave of a member that is alive = %v, want ErrPresent", err)
		}
		c.Kill(3)
		time.Sleep(time.Minute)
		if !listed(1) || !listed(2) {
			t.Fatal("a member that failed is not listed")
		}
		if m, err := agentlab.ClientOf(t, c, 1).ForceLeave(t.Context(), "n3"); err != nil || m.Name != "n3" || m.Status != "failed" {
			t.Fatalf("ForceLeave = %+v, %v", m, err)
		}
		time.Sleep(3 * time.Second)
		if listed(1) || listed(2) {
			t.Errorf("the removed member is still listed: by n1 %t, by n2 %t", listed(1), listed(2))
		}
	})
}

// A submission for all workers names a failed one as long as Members lists it.
func TestFailedWorkerIsNamedUntilForceLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("f", func(context.Context, int) (int, error) { return 0, nil })
		c := agenttest.New(t, 3, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(f) }))
		c.WaitMembers(t)
		task, err := f.Task(1)
		if err != nil {
			t.Fatal(err)
		}
		for _, after := range []time.Duration{time.Minute, suite.Amount(10*time.Minute, 50*time.Minute)} {
			c.Kill(3)
			time.Sleep(after)
			for _, target := range []tasks.Target{tasks.All(), tasks.Where("slots > 0")} {
				s := tasks.Submission{Task: task, Target: target, Options: tasks.DefaultOptions()}
				s.Options.WaitWorkers = 0
				if r, err := c.Agent(1).Submit(t.Context(), s); err != nil || len(r.Missing()) != 1 || r.Missing()[0].Name != "n3" {
					t.Errorf("%v after the failure Submit for %+v = %v, %v; want that n3 is missing", after, target, r, err)
				}
				s.Options.ExpectAll = true
				if _, err := c.Agent(1).Submit(t.Context(), s); !errors.Is(err, tasks.ErrNoMatch) || !strings.Contains(err.Error(), "scagent force-leave n3") {
					t.Errorf("%v after the failure Submit for %+v that expects all = %v, want ErrNoMatch and the remedy", after, target, err)
				}
			}
			if _, err := agentlab.ClientOf(t, c, 1).ForceLeave(t.Context(), "n3"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			s := tasks.Submission{Task: task, Target: tasks.All(), Options: tasks.DefaultOptions()}
			s.Options.ExpectAll = true
			if r, err := c.Agent(1).Submit(t.Context(), s); err != nil || len(r.Missing()) > 0 {
				t.Errorf("after ForceLeave Submit = %v, %v; want no missing worker", r, err)
			}
			c.Restart(t, 3)
			c.WaitMembers(t)
		}
	})
}
