//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

type order struct {
	Number int
	Card   string
}

// shop is a pool in which n1 to n3 are replicas, and n4 is another program with the same functions.
type shop struct {
	*agentlab.KeptPool
	charge     tasks.Func[order, int] // fails for negative numbers until isRepaired is set
	isRepaired atomic.Bool
}

func inShop(t *testing.T, test func(t *testing.T, s *shop)) {
	t.Parallel()
	s := &shop{}
	s.charge = tasks.NewFunc("charge", func(_ context.Context, o order) (int, error) {
		if o.Number < 0 && !s.isRepaired.Load() {
			return 0, errors.New("declined")
		}
		return o.Number, nil
	})

	configure := func(i int, cfg *agent.Config) {
		cfg.Roles = []membership.Role{membership.RoleMaster, membership.RoleWorker}
		cfg.Program = "shop"
		if i == 4 {
			cfg.Program = "blog"
		}
	}
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		s.KeptPool = p
		test(t, s)
	}, agenttest.KeepState(t), configure, func(_ int, a *agent.Agent) { a.Handle(s.charge) })
}

// inShopWithAndWithoutKeepers runs a test twice. The keeper belongs to the other program.
func inShopWithAndWithoutKeepers(t *testing.T, test func(t *testing.T, s *shop)) {
	t.Parallel()
	t.Run("replicas", func(t *testing.T) { inShop(t, test) })
	t.Run("keepers", func(t *testing.T) {
		inShop(t, func(t *testing.T, s *shop) {
			s.Keep("n4")
			test(t, s)
		})
	})
}

// order enqueues a charge on agent i, and waits for it to end.
func (s *shop) order(i, number int) tasks.Job[int] {
	job := agentlab.Enqueue(s.T, s.Agent(i), s.charge, order{number, "visa-4111"}, tasks.JobOptions{Key: fmt.Sprint("order", number)})
	job.Wait(s.T.Context())
	return job
}

// wantKeys checks the jobs that agent i lists through Go, and the tasks that it lists through HTTP.
func (s *shop) wantKeys(i int, f agent.JobFilter, want ...string) {
	s.T.Helper()

	var got []string
	jobs, err := s.Agent(i).Jobs().List(s.T.Context(), f)
	for _, job := range jobs {
		got = append(got, job.Key)
	}
	if err != nil || !slices.Equal(got, want) {
		s.T.Errorf("n%d: List(%+v) = %q, %v; want %q", i, f, got, err, want)
	}

	filter := client.Filter{Function: f.Function, Key: f.Key, Limit: f.Limit, Newest: true}
	if f.State != "" {
		filter.States = []tasks.State{f.State}
	}

	got = nil
	list, err := s.ClientOf("ann", i).ByJob().Tasks(s.T.Context(), filter)
	for _, task := range list {
		got = append(got, task.Key)
	}
	if err != nil || !slices.Equal(got, want) {
		s.T.Errorf("n%d: Tasks(%+v) = %q, %v; want %q", i, filter, got, err, want)
	}
}

func TestListFiltersBeforeLimit(t *testing.T) {
	inShopWithAndWithoutKeepers(t, func(t *testing.T, s *shop) {
		for n, number := range []int{-1, -2, -3, 4, 5, 6} {
			s.order(n%3+1, number)
			time.Sleep(time.Second)
		}
		agentlab.Enqueue(t, s.Agent(1), nap, 1, tasks.JobOptions{Key: "napped"}).Wait(t.Context())
		agentlab.Enqueue(t, s.Agent(1), nap, 2, tasks.JobOptions{Key: "later", At: time.Now().Add(time.Hour)})

		check := func() {
			s.wantKeys(2, agent.JobFilter{State: tasks.StateFailed}, "order-1", "order-2", "order-3")
			s.wantKeys(2, agent.JobFilter{State: tasks.StateFailed, Limit: 2}, "order-2", "order-3")
			s.wantKeys(2, agent.JobFilter{State: tasks.StateQueued}, "later")
			s.wantKeys(2, agent.JobFilter{State: tasks.StateDone, Function: "nap"}, "napped")
			s.wantKeys(1, agent.JobFilter{Function: "charge", Limit: 1}, "order6")
			s.wantKeys(3, agent.JobFilter{Key: "order-1", Limit: 1}, "order-1")
			s.wantKeys(3, agent.JobFilter{Key: "later", Function: "nap"}, "later")
			s.wantKeys(3, agent.JobFilter{Key: "order-1", Function: "nap"})
		}
		check()

		s.Kill(1)
		s.Restart(t, 1)
		s.WaitMembers(t)
		time.Sleep(time.Minute)
		check()

		if _, err := s.Agent(1).Jobs().List(t.Context(), agent.JobFilter{State: "broken"}); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("List with an unknown state = %v, want ErrBadOptions", err)
		}
	})
}

func TestListFindsBatchByFunctionAndKey(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		options := tasks.DefaultOptions()
		options.Key = "naps"
		request := api.BatchRequest{Target: tasks.Any(), Options: api.OptionsSpecOf(options), Detached: true}
		s.SubmitList(s.ClientOf("ann", 1), request, 1, 2)
		time.Sleep(time.Minute)

		for filter, want := range map[agent.JobFilter]int{{Function: "nap"}: 1, {Key: "naps"}: 1, {Function: "charge"}: 0, {Key: "other"}: 0} {
			jobs, err := s.Agent(1).Jobs().List(t.Context(), filter)
			if len(jobs) != want || err != nil {
				t.Errorf("List(%+v) returns %d jobs, %v; want %d", filter, len(jobs), err, want)
			}

			list, err := s.ClientOf("ann", 1).Tasks(t.Context(), client.Filter{Function: filter.Function, Key: filter.Key})
			if len(list) != 2*want || err != nil {
				t.Errorf("Tasks(%+v) returns %d tasks, %v; want %d", filter, len(list), err, 2*want)
			}
		}
	})
}

func TestOtherProgramCannotListOrRetryJobsOfReplicas(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		job := s.order(1, -1)

		s.wantKeys(4, agent.JobFilter{})
		if err := s.Agent(4).Jobs().Retry(t.Context(), job.ID, agent.RetrySpec{}); err == nil {
			t.Error("another program has retried the job")
		}
	})
}

func TestListReportsSilentReplica(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.order(1, -1)
		s.order(3, -3)
		s.Cut(1, 3)

		jobs, err := s.Agent(1).Jobs().List(t.Context(), agent.JobFilter{State: tasks.StateFailed})
		if len(jobs) != 1 || !errors.Is(err, agent.ErrIncompleteList) {
			t.Errorf("List returns %d jobs, %v; want 1 and ErrIncompleteList", len(jobs), err)
		}

		var missing []string
		c := s.ClientOf("ann", 1).OnIncomplete(func() { missing = append(missing, "keepers") })
		c.OnMissingReplica(func() { missing = append(missing, "replica") }).Runs(t.Context(), 10)
		if !slices.Equal(missing, []string{"replica"}) {
			t.Errorf("the client reports %q as missing, want a replica", missing)
		}
	})
}

func TestAnyReplicaRetriesFailedJob(t *testing.T) {
	inShopWithAndWithoutKeepers(t, func(t *testing.T, s *shop) {
		job := s.order(1, -1)
		s.isRepaired.Store(true)

		id, err := s.ClientOf("ann", 2).FindID(t.Context(), job.ID.Short())
		if id != job.ID || err != nil {
			t.Errorf("FindID = %v, %v; want %v", id, err, job.ID)
		}
		if err := s.Agent(2).Jobs().Retry(t.Context(), job.ID, agent.RetrySpec{}); err != nil {
			t.Fatal(err)
		}
		if got, err := job.Wait(t.Context()); got != -1 || err != nil {
			t.Errorf("Wait = %d, %v; want -1", got, err)
		}

		s.wantKeys(3, agent.JobFilter{State: tasks.StateFailed})
		s.wantKeys(3, agent.JobFilter{State: tasks.StateDone, Key: "order-1"}, "order-1")
	})
}

func TestRetryDoesNotRepeatWorkOfLaterJob(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		for later := 1; later <= 2; later++ { // the same replica, and another one
			s.isRepaired.Store(false)
			failed := s.order(1, -later)
			s.isRepaired.Store(true)
			s.order(later, -later)

			err := s.Agent(3).Jobs().Retry(t.Context(), failed.ID, agent.RetrySpec{})
			if err == nil || !strings.Contains(err.Error(), "same key") {
				t.Errorf("Retry after a job on n%d = %v, want an error about the key", later, err)
			}
		}
	})
}

func TestOnlyOwnProgramReadsArgument(t *testing.T) {
	inShopWithAndWithoutKeepers(t, func(t *testing.T, s *shop) {
		large := order{-2, strings.Repeat("4", tasks.MaxValueBytes)}
		jobs := map[order]tasks.ID{
			{-1, "visa-4111"}: s.order(1, -1).ID,
			{1, "visa-4111"}:  s.order(1, 1).ID,
			large:             agentlab.Enqueue(t, s.Agent(1), s.charge, large, tasks.JobOptions{}).ID,
		}

		if _, err := agent.Every(t.Context(), s.Agent(1), "rent", "1m", s.charge, order{7, "rent"}, tasks.JobOptions{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(90 * time.Second)
		done, err := s.Agent(1).Jobs().List(t.Context(), agent.JobFilter{State: tasks.StateDone, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		jobs[order{7, "rent"}] = done[0].Run

		for want, id := range jobs {
			for i := 1; i <= 3; i++ {
				if got, err := s.charge.Argument(t.Context(), s.Agent(i), id); got != want || err != nil {
					t.Errorf("n%d: Argument = order %d, %v; want order %d", i, got.Number, err, want.Number)
				}
			}
			if _, err := s.charge.Argument(t.Context(), s.Agent(4), id); err == nil || !strings.Contains(err.Error(), "another program") {
				t.Errorf("another program: Argument of order %d = %v, want a refusal", want.Number, err)
			}
			if _, err := nap.Argument(t.Context(), s.Agent(2), id); err == nil {
				t.Error("Argument has accepted the job of another function")
			}

			status, err := s.ClientOf("ann", 2).Run(t.Context(), id)
			if text, _ := json.Marshal(status); err != nil || strings.Contains(string(text), "visa") {
				t.Errorf("the status is %s, %v; want it without the argument", text, err)
			}
		}
	})
}

func TestForgetFreesKey(t *testing.T) {
	inShopWithAndWithoutKeepers(t, func(t *testing.T, s *shop) {
		for number, wasForgotten := range map[int]bool{1: false, 2: true} {
			job := s.order(1, number)
			if wasForgotten {
				if _, err := s.ClientOf("ann", 1).Forget(t.Context(), job.ID, true); err != nil {
					t.Fatal(err)
				}
			}

			if err := s.Agent(2).Jobs().Forget(t.Context(), job.ID); err != nil {
				t.Fatal(err)
			}
			if _, err := s.charge.Argument(t.Context(), s.Agent(2), job.ID); !errors.Is(err, tasks.ErrUnknown) {
				t.Errorf("Argument after Forget = %v, want ErrUnknown", err)
			}
		}
		s.wantKeys(1, agent.JobFilter{Function: "charge"})
		if s.order(3, 1).Duplicate {
			t.Error("the key is still in use")
		}

		s.Kill(1)
		s.Restart(t, 1)
		s.WaitMembers(t)
		if s.order(1, 2).Duplicate {
			t.Error("the key is in use again after a restart")
		}
	})
}

func TestStatusTellsFailureFromSilence(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		job := s.charge.Job(s.Agent(2), s.order(1, -1).ID)

		_, state, err := job.Status(t.Context())
		if state != tasks.StateFailed || !errors.Is(err, tasks.ErrFailed) || errors.Is(err, tasks.ErrNoStatus) {
			t.Errorf("Status = %q, %v; want failed with ErrFailed", state, err)
		}

		s.SwitchOff(1)
		_, state, err = job.Status(t.Context())
		if state != "" || errors.Is(err, tasks.ErrFailed) || !errors.Is(err, tasks.ErrNoStatus) {
			t.Errorf("Status without the job's agent = %q, %v; want ErrNoStatus", state, err)
		}
	})
}

func TestMiddlewareSeesFinalFailure(t *testing.T) {
	t.Parallel()
	fail := tasks.NewFunc("fail", func(ctx context.Context, how string) (int, error) {
		switch how {
		case "NoRetry":
			return 0, tasks.NoRetry(errors.New("declined"))
		case "cancel", "timeout":
			<-ctx.Done()
			return 0, ctx.Err()
		}
		return 0, errors.New("declined")
	})

	type attempt struct{ isLast, isFinal bool }
	for how, c := range map[string]struct {
		retry int
		want  []attempt
	}{
		"error":   {2, []attempt{{}, {}, {true, true}}},
		"timeout": {1, []attempt{{}, {true, true}}},
		"NoRetry": {2, []attempt{{false, true}}},
		"cancel":  {0, []attempt{{true, false}}},
	} {
		var mu sync.Mutex
		var got []attempt
		record := func(ctx context.Context, next func(context.Context) error) error {
			err := next(ctx)

			mu.Lock()
			defer mu.Unlock()
			got = append(got, attempt{tasks.FromContext(ctx).LastAttempt, tasks.IsFinalFailure(ctx, err)})
			return err
		}

		synctest.Test(t, func(t *testing.T) {
			a := agenttest.New(t, 2, func(i int, a *agent.Agent) {
				if i == 2 {
					a.Handle(fail)
					a.Use(record)
				}
			}).Agent(1)

			job := agentlab.Enqueue(t, a, fail, how, tasks.JobOptions{Retry: c.retry, Timeout: time.Hour})
			if how == "cancel" {
				time.Sleep(time.Minute)
				a.Jobs().Cancel(t.Context(), job.ID)
			}
			job.Wait(t.Context())
		})
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the attempts are %+v, want %+v", how, got, c.want)
		}
	}
}

// BenchmarkListJobs searches 100,000 finished jobs, 50 of which have failed. Storing them takes about
// a minute.
func BenchmarkListJobs(b *testing.B) {
	const all, failed, clients = 100_000, 50, 200
	charge := tasks.NewFunc("charge", func(_ context.Context, n int) (int, error) {
		if n%(all/failed) == 0 {
			return 0, errors.New("declined")
		}
		return n, nil
	})
	c := agenttest.New(b, 1, agenttest.KeepState(b), func(_ int, a *agent.Agent) { a.Handle(charge) })

	var enqueuing sync.WaitGroup
	for first := range clients {
		enqueuing.Go(func() {
			for n := first; n < all; n += clients {
				options := tasks.JobOptions{Key: fmt.Sprint("charge/", n), Slots: tasks.NoSlot}
				agentlab.Enqueue(b, c.Agent(1), charge, n, options).Wait(b.Context())
			}
		})
	}
	enqueuing.Wait()

	list := func(f agent.JobFilter, want int) func(*testing.B) {
		return func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if jobs, err := c.Agent(1).Jobs().List(b.Context(), f); len(jobs) != want || err != nil {
					b.Fatalf("List(%+v) returns %d jobs, %v; want %d", f, len(jobs), err, want)
				}
			}
		}
	}
	for _, when := range []string{"running", "restarted"} {
		if when == "restarted" {
			c.Kill(1)
			c.Restart(b, 1)
		}
		b.Run(when+"/failed", list(agent.JobFilter{State: tasks.StateFailed, Function: "charge"}, failed))
		b.Run(when+"/key", list(agent.JobFilter{Key: "charge/17"}, 1))
	}
}
