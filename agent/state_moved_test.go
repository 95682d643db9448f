//go:build integration

package agent_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/tasks"
)

// movedService is the last agent of a cluster. It is killed, and restarts as if in a new container.
type movedService struct {
	*agenttest.Cluster
	n int

	job     tasks.Func[int, int] // blocks until the restart
	where   tasks.Func[int, string]
	moved   atomic.Bool
	jobRuns atomic.Int32 // since the restart
}

func newMovedService(t *testing.T, agents int, seeds ...string) *movedService {
	s := &movedService{n: agents}
	s.where = tasks.NewFunc("where", func(ctx context.Context, _ int) (string, error) { return tasks.FromContext(ctx).Node, nil })
	s.job = tasks.NewFunc("job", func(ctx context.Context, _ int) (int, error) {
		if s.moved.Load() {
			s.jobRuns.Add(1)
		} else {
			<-ctx.Done()
		}
		return 0, ctx.Err()
	})

	s.Cluster = agenttest.New(t, agents, agenttest.KeepState(t),
		agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(s.job, s.where) }),
		agenttest.Option(func(i int, cfg *agent.Config) {
			if i == agents {
				cfg.Join = append(cfg.Join, seeds...)
			}
		}))
	s.WaitMembers(t)
	return s
}

func (s *movedService) move(t *testing.T) *agent.Agent {
	state := s.Agent(s.n).Info().StateDir
	s.Kill(s.n)
	if err := os.WriteFile(filepath.Join(state, "host"), []byte(`{"machine":"another"}`), 0o600); err != nil {
		t.Fatal(err)
	}

	s.moved.Store(true)
	s.Restart(t, s.n)
	return s.Agent(s.n)
}

func TestMovedAgentRunsCallsButNoJobsDuringSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMovedService(t, 1, "10.9.9.9")

		// The jobs fill all slots. Some are bound to the worker, and some have a limit.
		var jobs []tasks.Job[int]
		for i := range 12 {
			o := []tasks.JobOptions{{}, {Target: tasks.On("n1")}, {Limits: []tasks.Limit{{Name: "l", N: 1}}}}[i%3]
			job, err := s.job.Enqueue(t.Context(), s.Agent(1), i, o)
			if err != nil {
				t.Fatal(err)
			}
			jobs = append(jobs, job)
		}
		time.Sleep(time.Second)
		a := s.move(t)

		soon, cancel := context.WithTimeout(t.Context(), 8*time.Second)
		defer cancel()
		began := time.Now()
		if _, err := s.where.Call(soon, a, tasks.Any(), 0); err != nil || time.Since(began) > time.Second {
			t.Errorf("Call = %v after %v, want a result at once", err, time.Since(began))
		}

		_, err := s.job.Enqueue(soon, a, 0, tasks.JobOptions{})
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "copy of its state directory") {
			t.Errorf("Enqueue = %v, want a timeout that explains the search", err)
		}
		if n := s.jobRuns.Load(); n != 0 {
			t.Errorf("%d stored jobs ran during the search", n)
		}

		later, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		for _, job := range jobs {
			if _, err := s.job.Job(a, job.ID).Wait(later); err != nil {
				t.Errorf("a stored job after the search: %v", err)
			}
		}
		if n := s.jobRuns.Load(); int(n) != len(jobs) {
			t.Errorf("%d jobs ran after the search, want %d", n, len(jobs))
		}
	})
}

func TestMovedAgentUsesOtherWorkersOnlyAfterSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMovedService(t, 2)
		a := s.move(t)

		began := time.Now()
		for range 20 {
			if node, err := s.where.Call(t.Context(), a, tasks.Any(), 0); node != "n2" || err != nil {
				t.Fatalf("a call during the search ran on %q, %v; want the own worker", node, err)
			}
		}

		_, err := s.where.Call(t.Context(), a, tasks.On("n1"), 0)
		if took := time.Since(began); err != nil || took < 2*time.Second || took > 5*time.Second {
			t.Errorf("a call to another worker = %v after %v, want a result when the search ends", err, took)
		}
	})
}

func TestMovedAgentWithNobodyToAskAcceptsJobsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMovedService(t, 1)
		a := s.move(t)

		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.job.Enqueue(soon, a, 0, tasks.JobOptions{}); err != nil {
			t.Error(err)
		}
	})
}

func TestMovedAgentStoresNoBatchDuringSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMovedService(t, 1, "10.9.9.9")
		a := s.move(t)

		task, err := s.job.JobTask(0, &tasks.JobOptions{})
		if err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		_, err = a.Jobs().SubmitBatch(t.Context(), agent.JobSpec{Task: task}, make([]agent.BatchItem, 3))
		if took := time.Since(began); err != nil || took < 9*time.Second {
			t.Errorf("SubmitBatch = %v after %v, want that it waits for the search", err, took)
		}
	})
}
