//go:build integration

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// amongReplicas runs a test in a pool where n1 to n3 are replicas, and n4 is another program.
func amongReplicas(t *testing.T, test func(t *testing.T, p *agentlab.KeptPool)) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, test, agenttest.KeepState(t), func(i int, cfg *agent.Config) {
		cfg.Roles = []membership.Role{membership.RoleMaster, membership.RoleWorker}
		cfg.Program = "shop"
		if i == 4 {
			cfg.Program = "blog"
		}
	})
}

func napsOf(p *agentlab.KeptPool, input int) int {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.Started[input]
}

func scheduleNaps(t *testing.T, a *agent.Agent, every string, input int, o tasks.JobOptions) tasks.ID {
	t.Helper()
	id, err := agent.Every(t.Context(), a, "nap", every, nap, input, o)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestReplicasRunEachKeyOnce(t *testing.T) {
	amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
		p.Delay(time.Millisecond)

		const keys = 30
		var ids [keys][3]tasks.ID
		var enqueuing sync.WaitGroup
		for k := range keys {
			for i := range 3 {
				enqueuing.Go(func() {
					time.Sleep(time.Duration(i*k) * 100 * time.Microsecond)
					job, err := nap.Enqueue(t.Context(), p.Agent(i+1), k, tasks.JobOptions{Key: fmt.Sprint("nap/", k)})
					if err == nil {
						ids[k][i] = job.ID
						_, err = job.Wait(t.Context())
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
		}
		enqueuing.Wait()

		for k, id := range ids {
			if napsOf(p, k) != 1 || id[0] != id[1] || id[0] != id[2] {
				t.Errorf("key %d ran %d times, as %v; want one job", k, napsOf(p, k), id)
			}
		}
	})
}

func TestKeysThatReplicasDoNotShare(t *testing.T) {
	amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
		agentlab.Enqueue(t, p.Agent(1), nap, 1, tasks.JobOptions{Key: "k"})

		if agentlab.Enqueue(t, p.Agent(4), nap, 1, tasks.JobOptions{Key: "k"}).Duplicate {
			t.Error("another program got the replica's job")
		}
		if agentlab.Enqueue(t, p.Agent(2), nap, 1, tasks.JobOptions{Key: "k", Target: tasks.On("n2")}).Duplicate {
			t.Error("a job for the replica's own host was left to another host")
		}

		pinned := tasks.JobOptions{Key: "pinned", Target: tasks.On("n2")}
		agentlab.Enqueue(t, p.Agent(1), nap, 1, pinned)
		for _, state := range []string{"open", "finished"} {
			if !agentlab.Enqueue(t, p.Agent(2), nap, 1, pinned).Duplicate {
				t.Errorf("n2 repeated another replica's %s job for n2", state)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestReplicasAgreeWhileOneIsCutOff(t *testing.T) {
	amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
		for _, i := range []int{1, 2, 4} {
			p.Cut(3, i)
		}

		var ids [3]tasks.ID
		var enqueuing sync.WaitGroup
		for i := range ids {
			enqueuing.Go(func() {
				job, err := nap.Enqueue(t.Context(), p.Agent(i+1), 1, tasks.JobOptions{Key: "k"})
				if err != nil {
					t.Error(err)
				}
				ids[i] = job.ID
			})
		}
		enqueuing.Wait()

		if ids[0] != ids[1] || ids[2] == ids[0] || ids[2].IsZero() {
			t.Errorf("the jobs are %v; want one for n1 and n2, and another for n3", ids)
		}
	})
}

func TestReplicasStartEachScheduledRunOnce(t *testing.T) {
	for _, every := range []string{"1m", "* * * * *"} {
		t.Run(every, func(t *testing.T) {
			amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
				for i := 1; i <= 3; i++ {
					scheduleNaps(t, p.Agent(i), every, 1, tasks.JobOptions{})
					time.Sleep(5 * time.Second)
				}

				// The schedule survives each replica but the last. The first run after a loss may come early.
				for i := 1; i <= 3; i++ {
					time.Sleep(time.Minute)
					before := napsOf(p, 1)
					time.Sleep(5 * time.Minute)
					if n := napsOf(p, 1) - before; n != 5 {
						t.Errorf("%d replicas started %d runs in 5 minutes, want 5", 4-i, n)
					}
					p.Kill(i)
				}
			})
		})
	}
}

func TestStopWarnsOfScheduleOnlyAtLastReplica(t *testing.T) {
	t.Parallel()

	var logged sharedLog
	agentlab.InKeptPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		scheduleNaps(t, p.Agent(1), "1h", 1, tasks.JobOptions{})

		for i := 1; i <= 2; i++ {
			time.Sleep(time.Minute)
			p.Agent(i).Stop(t.Context())
			if hasWarned := logged.contains("will wait"); hasWarned != (i == 2) {
				t.Errorf("after replica %d has stopped, the log has a warning: %t", i, hasWarned)
			}
		}
	}, agenttest.KeepState(t), logged.option)
}

func TestScheduleForOwnHostStaysPerHost(t *testing.T) {
	amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
		for i := 1; i <= 3; i++ {
			scheduleNaps(t, p.Agent(i), "1m", 1, tasks.JobOptions{Target: tasks.On(fmt.Sprint("n", i))})
		}

		time.Sleep(150 * time.Second)
		if n := napsOf(p, 1); n != 6 {
			t.Errorf("three hosts made %d calls in two periods, want 6", n)
		}
	})
}

func TestMeetingKeepersEndsLocalTwins(t *testing.T) {
	amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
		for i := 2; i <= 4; i++ {
			p.Cut(1, i)
		}
		time.Sleep(time.Minute)
		if err := p.Agent(4).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n4"}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		later := time.Now().Add(time.Hour)
		for i := 1; i <= 2; i++ {
			agentlab.Enqueue(t, p.Agent(i), nap, 1, tasks.JobOptions{Key: "both", At: later})
			scheduleNaps(t, p.Agent(i), "1h", 2, tasks.JobOptions{})
		}
		agentlab.Enqueue(t, p.Agent(1), nap, 3, tasks.JobOptions{Key: "only here", At: later})

		for i := 2; i <= 4; i++ {
			p.Heal(1, i)
		}
		time.Sleep(70 * time.Minute)

		for input := 1; input <= 3; input++ {
			if n := napsOf(p, input); n != 1 {
				t.Errorf("input %d ran %d times, want once", input, n)
			}
		}
	})
}

func TestScheduleEndsOnceKeepersGetAnEqualOne(t *testing.T) {
	amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
		scheduleNaps(t, p.Agent(1), "5m", 1, tasks.JobOptions{})
		p.Keep("n4")
		time.Sleep(time.Minute)
		scheduleNaps(t, p.Agent(2), "5m", 1, tasks.JobOptions{})

		time.Sleep(11 * time.Minute)
		if n := napsOf(p, 1); n != 2 {
			t.Errorf("there were %d calls in two periods, want 2", n)
		}
	})
}

func TestNewReplicaOfOpenPoolWaitsForItsSeed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 1, agentlab.Open, agentlab.WithAdd)
		first := agentlab.Enqueue(t, c.Agent(1), agentlab.Add, agentlab.Pair{}, tasks.JobOptions{Key: "k"})

		c.Delay(50 * time.Millisecond)
		second := agentlab.Enqueue(t, c.Agent(c.Add(t)), agentlab.Add, agentlab.Pair{}, tasks.JobOptions{Key: "k"})
		if second.ID != first.ID {
			t.Errorf("the new replica got the job %v, want %v", second.ID, first.ID)
		}
	})
}

func TestShortDeadlineDoesNotSkipSlowReplicas(t *testing.T) {
	amongReplicas(t, func(t *testing.T, p *agentlab.KeptPool) {
		agentlab.Enqueue(t, p.Agent(1), nap, 1, tasks.JobOptions{Key: "k"})
		time.Sleep(time.Minute)
		p.Delay(100 * time.Millisecond)

		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := nap.Enqueue(ctx, p.Agent(2), 1, tasks.JobOptions{Key: "k"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Enqueue = %v, want the context's error", err)
		}
	})
}
