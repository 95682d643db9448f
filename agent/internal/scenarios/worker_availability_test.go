//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

// desk is a pool in which n2 is the only available worker, and runs one task of n1.
type desk struct {
	*agenttest.Cluster
	gate *agentlab.Gate
	id   tasks.ID
}

func newDesk(t *testing.T, change func(*tasks.Submission)) *desk {
	d := &desk{gate: &agentlab.Gate{Let: make(chan struct{})}}
	d.Cluster = agenttest.New(t, 2, agenttest.KeepState(t),
		agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(d.gate) }),
		agenttest.Option(func(i int, cfg *agent.Config) {
			cfg.KeepSettings = true
			cfg.Unavailable = i == 1
		}))
	d.WaitMembers(t)

	s := agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.Any())
	change(&s)
	run, err := d.Agent(1).Submit(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	d.id = run.Tasks()[0].ID
	d.awaitTasks(t, 2, 1)
	return d
}

// awaitTasks waits until n tasks run on agent i, and returns them.
func (d *desk) awaitTasks(t *testing.T, i, n int) []api.HostTask {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		list, err := d.Agent(i).TasksHere(t.Context())
		if err == nil && len(list) == n {
			return list
		}
		if time.Now().After(end) {
			t.Fatalf("TasksHere of n%d = %v, %v; want %d tasks", i, list, err, n)
		}
	}
}

// set changes the availability of agent i.
func (d *desk) set(t *testing.T, i int, available bool, r api.AvailableRequest) api.Availability {
	t.Helper()
	r.Available = &available
	answer, err := d.Agent(i).ChangeAvailability(r)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// result returns the state of the task when all messages have arrived.
func (d *desk) result(t *testing.T) tasks.Result {
	t.Helper()
	time.Sleep(5 * time.Second)
	r, err := d.Agent(1).Task(d.id)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTasksHereNameTheirOwnerAndHaveNoIDs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, func(s *tasks.Submission) {
			s.Options.Name = "frames"
			s.Options.Owner = "ann@n1"
		})
		time.Sleep(time.Minute)

		got := d.awaitTasks(t, 2, 1)[0]
		age := time.Since(got.StartedAt).Truncate(time.Minute) // newDesk may have waited a second
		if got.Owner != "ann@n1" || got.From != "n1" || got.Name != "frames" || got.Command != "gate" || age != time.Minute {
			t.Errorf("TasksHere has %+v of age %v; want frames of ann@n1 from n1, one minute old", got, age)
		}

		text, _ := json.Marshal(got)
		if strings.Contains(string(text), d.id.Short()) || strings.Contains(string(text), d.result(t).Run.Short()) {
			t.Errorf("%s has an id", text)
		}
		d.awaitTasks(t, 1, 0)
	})
}

func TestVacatedTaskRunsElsewhereWithoutUsingAttempts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, func(s *tasks.Submission) { s.Options.Attempts = 2 })

		for _, from := range []int{2, 1, 2, 1, 2} {
			to := 3 - from
			d.set(t, to, true, api.AvailableRequest{})
			if got := d.set(t, from, false, api.AvailableRequest{Now: true}); got.Stopping != 1 || got.AtMostOnce != 0 {
				t.Fatalf("ChangeAvailability = %+v, want one stopped task", got)
			}
			d.awaitTasks(t, from, 0)
			d.awaitTasks(t, to, 1)
			time.Sleep(time.Second)
		}

		close(d.gate.Let)
		r := d.result(t)
		if r.State != tasks.StateDone || r.Worker != "n1" || len(r.Past) == 0 || !strings.Contains(r.Past[0].Text, "out of use") {
			t.Fatalf("the task is %s on %s after %+v; want done on n1, and the reason for the earlier attempts", r.State, r.Worker, r.Past)
		}
		if last := r.Past[len(r.Past)-1]; last.Started.IsZero() || !last.Ended.After(last.Started) {
			t.Errorf("the last stopped attempt is %+v, want its start and its end", last)
		}
	})
}

func TestVacatedAtMostOnceTaskFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, func(s *tasks.Submission) { s.Options.Attempts = 1 })
		d.set(t, 1, true, api.AvailableRequest{})

		answer := d.set(t, 2, false, api.AvailableRequest{Now: true})
		if r := d.result(t); answer.AtMostOnce != 1 || r.State != tasks.StateFailed || r.Code != tasks.Stopped {
			t.Errorf("ChangeAvailability = %+v, and the task is %s with %v; want it to fail as stopped", answer, r.State, r.Code)
		}
	})
}

func TestVacatingSparesTheTaskThatAsks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, func(*tasks.Submission) {})

		answer := d.set(t, 2, false, api.AvailableRequest{Now: true, Spare: d.id})
		if r := d.result(t); answer.Stopping != 0 || r.State != tasks.StateRunning || r.Attempt != 1 {
			t.Errorf("ChangeAvailability = %+v, and attempt %d is %s; want the first one to run", answer, r.Attempt, r.State)
		}
	})
}

func TestForcedTaskStaysAwayUntilTheTimeHasPassed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, func(s *tasks.Submission) { s.Target = tasks.Target{On: []string{"n2"}, Force: true} })
		until := d.set(t, 2, false, api.AvailableRequest{Now: true, ForSeconds: 50}).Until

		for _, restart := range []bool{false, true} {
			if restart {
				d.Kill(2)
				d.Restart(t, 2)
			}
			time.Sleep(10 * time.Second)

			info := d.Agent(2).Info()
			if r := d.result(t); r.State != tasks.StateQueued || info.Available || !info.UnavailableUntil.Equal(until) {
				t.Fatalf("restart %t: the task is %s, the worker available %t until %v; want queued, false, %v",
					restart, r.State, info.Available, info.UnavailableUntil, until)
			}
		}

		time.Sleep(time.Until(until))
		d.awaitTasks(t, 2, 1)
		if info := d.Agent(2).Info(); !info.Available || !info.UnavailableUntil.IsZero() {
			t.Errorf("after the time: available %t, until %v", info.Available, info.UnavailableUntil)
		}
	})
}

func TestEndOfTimeOutOfUse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		meanwhile func(t *testing.T, d *desk)
		available bool
	}{
		{"the agent is down at that time", func(t *testing.T, d *desk) {
			d.Kill(2)
			time.Sleep(2 * time.Minute)
			d.Restart(t, 2)
		}, true},
		{"a later off has no limit", func(t *testing.T, d *desk) { d.set(t, 2, false, api.AvailableRequest{}) }, false},
		{"a drain continues", func(t *testing.T, d *desk) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			d.Agent(2).Drain(ctx)
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDesk(t, func(*tasks.Submission) {})
				d.set(t, 2, false, api.AvailableRequest{ForSeconds: 60})
				if r := d.result(t); r.State != tasks.StateRunning || d.Agent(2).Self().Available {
					t.Fatalf("the task is %s; want it to continue on an unavailable worker", r.State)
				}

				c.meanwhile(t, d)
				time.Sleep(time.Minute)
				if got := d.Agent(2).Self().Available; got != c.available {
					t.Errorf("available = %t, want %t", got, c.available)
				}
			})
		})
	}
}

func TestContradictoryAvailabilityChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 1).Agent(1)
		on, off := true, false
		for _, r := range []api.AvailableRequest{
			{Now: true},
			{Available: &on, Now: true},
			{Available: &on, ForSeconds: 1},
			{Available: &off, ForSeconds: -1},
			{Available: &off, ForSeconds: 1e30},
			{Available: &off, Spare: tasks.ID{1}},
		} {
			if _, err := a.ChangeAvailability(r); err == nil || !a.Self().Available {
				t.Errorf("ChangeAvailability(%+v) = %v, available %t; want an error and no change", r, err, a.Self().Available)
			}
		}
	})
}
