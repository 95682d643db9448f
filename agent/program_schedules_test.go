//go:build integration

package agent_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
)

const reportPeriod = 5 * time.Minute

type hostWithClock struct {
	*memnet.Host
	offset time.Duration
}

func (h hostWithClock) Now() time.Time { return time.Now().Add(h.offset) }

// shop is a program with three replicas, and a function that notes its runs.
type shop struct {
	*agenttest.Cluster
	t       *testing.T
	dir     string
	report  tasks.Func[string, int]
	offsets [4]time.Duration // of each replica's clock, from its next start
	lacks   bool             // replicas that start don't register the function

	mu   sync.Mutex
	runs map[tasks.ID]string // the argument of each run
}

func inShop(t *testing.T, test func(s *shop)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &shop{t: t, dir: t.TempDir(), runs: map[tasks.ID]string{}}
		s.report = tasks.NewFunc("report", func(ctx context.Context, version string) (int, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.runs[tasks.FromContext(ctx).Run] = version
			return 0, nil
		})

		s.Cluster = agenttest.New(t, 3, s.configure, func(_ int, a *agent.Agent) {
			if !s.lacks {
				a.Handle(s.report)
			}
		})
		s.WaitMembers(t)
		test(s)
	})
}

func (s *shop) configure(i int, cfg *agent.Config) {
	cfg.Program = "shop"
	cfg.StateDir = filepath.Join(s.dir, cfg.Name)
	cfg.Logger = log.New(io.Discard, "", 0)
	cfg.Network = hostWithClock{cfg.Network.(*memnet.Host), s.offsets[i]}
	cfg.Join = nil
	for other := 1; other <= 3; other++ {
		if other != i && (s.Cluster != nil || other < i) {
			cfg.Join = append(cfg.Join, fmt.Sprintf("10.0.0.%d", other))
		}
	}
}

func (s *shop) every(i int, version string) tasks.ID {
	s.t.Helper()
	id, err := agent.Every(s.t.Context(), s.Agent(i), "report", reportPeriod.String(), s.report, version, tasks.JobOptions{})
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

// replace starts replica i in a new container.
func (s *shop) replace(i int) {
	s.Kill(i)
	if err := os.RemoveAll(filepath.Join(s.dir, fmt.Sprint("n", i))); err != nil {
		s.t.Fatal(err)
	}
	s.Restart(s.t, i)
}

func (s *shop) hold(i int, isHeld bool) {
	s.t.Helper()
	if err := s.Agent(i).Change(s.t.Context(), s.every(i, "v1"), tasks.Change{Hold: &isHeld}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) isolate(i int, change func(i, j int)) {
	change(i, i%3+1)
	change(i, (i+1)%3+1)
}

// expect waits for as many periods as want has arguments, or for two, and checks the runs.
func (s *shop) expect(want ...string) {
	s.t.Helper()

	s.mu.Lock()
	clear(s.runs)
	s.mu.Unlock()

	periods := len(want)
	if periods == 0 {
		periods = 2
	}
	time.Sleep(time.Duration(periods) * reportPeriod)

	s.mu.Lock()
	defer s.mu.Unlock()

	var got []string
	for _, version := range s.runs {
		got = append(got, version)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("the runs of %d periods have the arguments %q, want %q", periods, got, want)
	}
}

// start schedules the report on all replicas, and waits until half a period has passed.
func (s *shop) start() (ids [4]tasks.ID) {
	for i := 1; i <= 3; i++ {
		ids[i] = s.every(i, "v1")
	}
	time.Sleep(reportPeriod / 2)
	return ids
}

func TestCancelReachesEveryReplicaUntilEveryIsCalledAgain(t *testing.T) {
	inShop(t, func(s *shop) {
		ids := s.start()
		s.Kill(3)
		if _, err := s.Agent(1).Jobs().Cancel(s.t.Context(), ids[1]); err != nil {
			s.t.Fatal(err)
		}
		s.expect()

		// Only new containers can tell the replica that was down.
		s.replace(1)
		time.Sleep(10 * time.Second)
		s.replace(2)
		time.Sleep(10 * time.Second)
		s.Restart(s.t, 3)
		s.expect()

		s.every(3, "v1")
		time.Sleep(reportPeriod / 2)
		s.Kill(3)
		s.expect("v1", "v1")
	})
}

func TestUnchangedScheduleKeepsItsHold(t *testing.T) {
	inShop(t, func(s *shop) {
		s.start()
		s.hold(1, true)
		time.Sleep(time.Second)

		s.replace(1)
		s.every(1, "v1")

		// This replica can't know of the schedule when it defines it.
		s.isolate(2, s.Cut)
		s.replace(2)
		s.every(2, "v1")
		s.isolate(2, s.Heal)
		s.expect()

		s.hold(2, false)
		s.expect("v1", "v1")
	})
}

func TestLatestDefinitionWinsWhateverTheClocks(t *testing.T) {
	inShop(t, func(s *shop) {
		s.offsets[1] = time.Hour
		s.replace(1)
		s.start()
		s.hold(1, true)

		s.Kill(3)
		s.every(2, "v2")
		time.Sleep(time.Second)
		s.Kill(1)
		time.Sleep(time.Hour + reportPeriod/2)
		s.expect("v2", "v2")

		// A rollback is a change too, although the replica has stored that definition.
		s.Restart(s.t, 3)
		s.every(3, "v1")
		time.Sleep(reportPeriod / 2)
		s.expect("v1", "v1")
	})
}

func TestReplicaWithWrongDateDoesNotStopSchedule(t *testing.T) {
	inShop(t, func(s *shop) {
		s.start()
		s.offsets[1] = 1000 * time.Hour
		s.replace(1)
		s.hold(1, true)
		time.Sleep(time.Minute)
		s.Kill(1)
		s.expect("v1", "v1")
	})
}

func TestRunThatCannotBeStoredIsLeftToOtherReplicas(t *testing.T) {
	inShop(t, func(s *shop) {
		s.start()
		if err := s.Agent(1).FailToStartSchedule(s.t.Context(), time.Now().Add(reportPeriod)); err != nil {
			s.t.Fatal(err)
		}
		s.Kill(1)
		s.expect("v1")
	})
}

func TestRemoveScheduleNeedsNoFunction(t *testing.T) {
	for _, hasKeepers := range []bool{false, true} {
		t.Run(fmt.Sprint("keepers=", hasKeepers), func(t *testing.T) {
			inShop(t, func(s *shop) {
				if hasKeepers {
					s.keep()
				}
				s.start()
				s.expect("v1")

				s.lacks = true
				s.replace(1)
				time.Sleep(10 * time.Second)
				for _, name := range []string{"report", "report", "unknown"} {
					if err := s.Agent(1).Jobs().RemoveSchedule(s.t.Context(), name); err != nil {
						s.t.Fatal(err)
					}
				}
				s.Kill(1)
				s.expect()
			})
		})
	}
}

func (s *shop) keep() {
	if err := s.Agent(3).Keep(s.t.Context(), api.KeepRequest{Hosts: []string{"n3"}}); err != nil {
		s.t.Fatal(err)
	}
	time.Sleep(time.Minute)
}

func TestKeepersReplaceEveryCopyOfSchedule(t *testing.T) {
	inShop(t, func(s *shop) {
		s.start()
		s.keep()
		s.every(1, "v2")
		time.Sleep(time.Second)
		s.expect("v2", "v2")
	})
}

func TestHoldMovesToKeepers(t *testing.T) {
	inShop(t, func(s *shop) {
		s.start()
		s.hold(2, true)
		s.keep()
		s.every(1, "v1")
		s.expect()
	})
}

// span is a time in which a period may be missed, or may run twice.
type span struct{ from, to time.Time }

func (p span) contains(t time.Time) bool { return !t.Before(p.from) && !t.After(p.to) }

// TestScheduleRunsOncePerPeriod deploys, restarts, cuts off and pauses replicas at random, with clocks
// that differ by up to maxOffset.
func TestScheduleRunsOncePerPeriod(t *testing.T) {
	const (
		maxOffset = 20 * time.Second
		settling  = time.Minute // until a failed worker is noticed, or a cut-off replica is found again
	)

	seeds := uint64(4)
	if os.Getenv("SCAGENT_TEST_LONG") != "" {
		seeds = 30
	}

	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inShop(t, func(s *shop) {
				random := rand.New(rand.NewPCG(seed, 0))
				pause := func() { time.Sleep(settling + time.Duration(random.Int64N(int64(reportPeriod)))) }
				since := func(from time.Time) span { return span{from.Add(-maxOffset), time.Now().Add(maxOffset)} }

				origin := s.every(1, "v1").Time()
				var mayMiss, mayRepeat []span

				for range 15 {
					pause()
					i, began := 1+random.IntN(3), time.Now()
					s.offsets[i] = time.Duration(random.Int64N(int64(2*maxOffset))) - maxOffset

					switch random.IntN(5) {
					case 0, 1:
						s.replace(i)
						s.every(i, "v1")
						mayMiss = append(mayMiss, since(began.Add(-settling)))
					case 2:
						s.Kill(i)
						mayMiss = append(mayMiss, since(began.Add(-settling)))
						pause()
						s.Restart(s.t, i)
						s.every(i, "v1")
					case 3:
						s.isolate(i, s.Cut)
						pause()
						s.isolate(i, s.Heal)
						time.Sleep(settling)
						mayRepeat = append(mayRepeat, since(began))
					case 4:
						s.hold(i, true)
						pause()
						s.hold(i%3+1, false)
						mayMiss = append(mayMiss, since(began.Add(-maxOffset)))
						mayMiss[len(mayMiss)-1].to = time.Now().Add(2 * maxOffset)
					}
				}

				end := time.Now()
				time.Sleep(reportPeriod)
				s.checkPeriods(origin, end, mayMiss, mayRepeat)
			})
		})
	}
}

func (s *shop) checkPeriods(origin, end time.Time, mayMiss, mayRepeat []span) {
	s.mu.Lock()
	defer s.mu.Unlock()

	// A clock that is ahead starts a run shortly before its period.
	counts := map[time.Duration]int{}
	for run := range s.runs {
		counts[(run.Time().Sub(origin)+30*time.Second).Truncate(reportPeriod)]++
	}

	for at := reportPeriod; origin.Add(at).Before(end); at += reportPeriod {
		isInSpan := func(p span) bool { return p.contains(origin.Add(at)) }
		switch n := counts[at]; {
		case n == 0 && !slices.ContainsFunc(mayMiss, isInSpan):
			s.t.Errorf("the period at %v was missed", at)
		case n > 1 && !slices.ContainsFunc(mayRepeat, isInSpan):
			s.t.Errorf("the period at %v ran %d times", at, n)
		}
	}
}
