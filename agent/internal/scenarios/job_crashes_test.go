//go:build integration

package scenarios

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// crashingService has workers with a function that takes as many seconds as its input says. For 0, it crashes its worker.
type crashingService struct {
	*agenttest.Cluster
	t       *testing.T
	work    tasks.Func[int, int]
	crashed chan int // the number of the worker

	mu     sync.Mutex
	starts map[int][]time.Time // by input
}

// newCrashingService starts n agents, of which n1 only submits.
func newCrashingService(t *testing.T, n int) *crashingService {
	s := &crashingService{t: t, crashed: make(chan int, 100), starts: map[int][]time.Time{}}

	workOn := func(i int) tasks.Func[int, int] {
		return tasks.NewFunc("work", func(ctx context.Context, seconds int) (int, error) {
			s.mu.Lock()
			s.starts[seconds] = append(s.starts[seconds], time.Now())
			s.mu.Unlock()

			length := time.Duration(seconds) * time.Second
			if seconds == 0 {
				time.Sleep(time.Second)
				s.crashed <- i
				length = time.Hour
			}

			select {
			case <-time.After(length):
				return seconds, nil
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		})
	}

	configure := func(i int, cfg *agent.Config) {
		cfg.Slots = 10
		if i == 1 {
			cfg.Roles = []membership.Role{membership.RoleMaster}
		}
	}
	s.work = workOn(0)
	s.Cluster = agenttest.New(t, n, agenttest.KeepState(t), configure, func(i int, a *agent.Agent) { a.Handle(workOn(i)) })
	s.WaitMembers(t)
	return s
}

func (s *crashingService) enqueue(inputs ...int) (ids []tasks.ID) {
	for _, in := range inputs {
		ids = append(ids, agentlab.Enqueue(s.t, s.Agent(1), s.work, in, tasks.JobOptions{}).ID)
	}
	return ids
}

// supervise restarts each worker that crashes, until none has for ten minutes.
func (s *crashingService) supervise() (crashes int) {
	for {
		select {
		case i := <-s.crashed:
			crashes++
			s.Net.Host(s.Host(i)).Kill()
			s.Kill(i)
			time.Sleep(time.Second)
			s.Restart(s.t, i)
		case <-time.After(10 * time.Minute):
			return crashes
		}
	}
}

func TestCrashingJobFailsAlone(t *testing.T) {
	t.Parallel()

	for _, inputs := range [][]int{{0, 3, 4, 5}, {3, 4, 0, 5}} {
		for _, agents := range []int{2, 3} {
			synctest.Test(t, func(t *testing.T) {
				s := newCrashingService(t, agents)
				ids := s.enqueue(inputs...)
				if crashes := s.supervise(); crashes != 3 {
					t.Errorf("the worker crashed %d times, want once for each attempt", crashes)
				}

				for i, id := range ids {
					_, err := s.work.Job(s.Agent(1), id).Wait(t.Context())
					if isGuilty := inputs[i] == 0; (err != nil) != isGuilty {
						t.Errorf("with %d agents and the jobs %v, job %d ends with %v", agents, inputs, inputs[i], err)
					}
				}
			})
		}
	}
}

func TestLastAttemptWaitsAtMostAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newCrashingService(t, 2)
		s.enqueue(300, 301, 302)

		for range 2 {
			time.Sleep(10 * time.Second)
			s.Net.Host(s.Host(2)).Kill()
			s.Kill(2)
			s.Restart(t, 2)
		}
		restarted := time.Now()
		time.Sleep(10 * time.Minute)

		s.mu.Lock()
		defer s.mu.Unlock()

		delayed := 0
		for in, starts := range s.starts {
			waited := starts[len(starts)-1].Sub(restarted)
			if len(starts) != 3 || waited > 65*time.Second {
				t.Errorf("job %d started %d times, the last after %v", in, len(starts), waited)
			}
			if waited >= time.Minute {
				delayed++
			}
		}
		if delayed != 2 {
			t.Errorf("%d jobs waited for their turn, want 2", delayed)
		}
	})
}
