package master

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

// reports records the failures that schedules report.
type reports struct {
	Jobs
	mu   sync.Mutex
	list []Failure
}

func (r *reports) ScheduleFailed(_ tasks.ID, _ Summary, first Failure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, first)
}

func (r *reports) all() []Failure {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.list)
}

// recordReports restarts the master with a recorder, and waits until workers are no longer expected back.
func (b *cluster) recordReports() *reports {
	r := &reports{}
	b.change = func(cfg *Config) { cfg.Jobs = r }
	b.killMaster()
	b.restartMaster()
	time.Sleep(time.Minute)
	return r
}

func (b *cluster) setUnavailable(name string) {
	info := b.workers[name].info()
	info.Available = false
	b.m.Update(info)
}

// hourly gives the options of submit -every 1h.
func hourly(o *tasks.Options) {
	o.Detached = true
	o.WaitWorkers = tasks.DetachedWait
	o.Start = &tasks.Start{Every: "1h"}
}

func TestScheduleReportsRunWithoutWorker(t *testing.T) {
	t.Parallel()
	big := tasks.Target{Where: `data.disk == "big"`}
	oneBig := tasks.Target{Where: big.Where, N: 1}
	for name, c := range map[string]struct {
		target              tasks.Target
		giveUp, waitWorkers time.Duration
		after               time.Duration
		want                Failure
	}{
		"unavailable host":  {target: tasks.On("w2"), after: tasks.DefaultGiveUp, want: Failure{"unavailable", "w2"}},
		"one of two hosts":  {target: tasks.On("w1", "w2"), giveUp: time.Minute, after: time.Minute, want: Failure{"unavailable", "w2"}},
		"query for all":     {target: big, giveUp: time.Minute, after: time.Minute, want: Failure{"data.disk", ""}},
		"query for one":     {target: oneBig, after: tasks.DefaultGiveUp, want: Failure{"data.disk", ""}},
		"long wait-workers": {target: oneBig, waitWorkers: 30 * time.Minute, after: 30 * time.Minute, want: Failure{"data.disk", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 2, new(starts).run, func(t *testing.T, b *cluster) {
				reported := b.recordReports()
				b.submit(cmd("x", c.target, hourly, func(o *tasks.Options) {
					o.GiveUp = c.giveUp
					o.WaitWorkers = cmp.Or(c.waitWorkers, o.WaitWorkers)
					o.Start.At = time.Now().Add(time.Second)
				}))
				b.setUnavailable("w2")

				time.Sleep(c.after)
				if got := reported.all(); len(got) != 0 {
					t.Fatalf("reported %+v before the wait was over", got)
				}

				time.Sleep(auditInterval + 2*time.Second)
				got := reported.all()
				if len(got) != 1 || got[0].Host != c.want.Host || !strings.Contains(got[0].Reason, c.want.Reason) {
					t.Errorf("reported %+v, want %+v", got, c.want)
				}
			})
		})
	}
}

func TestScheduleOfBatchReportsForgottenHost(t *testing.T) {
	for _, byInput := range []bool{false, true} {
		withJournals(t, 2, new(starts).run, func(t *testing.T, b *cluster) {
			options := durableOptions(true)
			hourly(&options)
			options.Start.At = time.Now().Add(2 * time.Minute)
			options.GiveUp = time.Minute
			options.Pace = &tasks.Pace{Limit: 1}

			target, task := tasks.On("w2"), tasks.Task{Kind: tasks.Command, Argv: []string{"x"}}
			if byInput {
				target = tasks.Any()
				task.Origin = &tasks.Origin{On: "w2"}
			}
			batch, err := b.m.OpenBatch(target, options, 100)
			if err != nil {
				t.Fatal(err)
			}
			for range 50 {
				if _, err := batch.Add(t.Context(), &task); err != nil {
					t.Fatal(err)
				}
			}
			if err := batch.Commit(); err != nil {
				t.Fatal(err)
			}

			b.end("w2")
			reported := b.recordReports()
			time.Sleep(2*time.Minute + 2*auditInterval)
			if got := reported.all(); len(got) != 1 || got[0].Host != "w2" || !strings.Contains(got[0].Reason, "never reached") {
				t.Errorf("with the host in the input: %v; reported %+v, want that w2 was never reached", byInput, got)
			}
		})
	}
}

func TestRunOfScheduleWaitsForWorkersAfterRestart(t *testing.T) {
	for _, target := range []tasks.Target{tasks.Any(), tasks.On("w1")} {
		var s starts
		withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
			b.submit(cmd("x", target, hourly, func(o *tasks.Options) { o.GiveUp = time.Second }))
			b.killMaster()
			b.end("w1")
			time.Sleep(90 * time.Minute)

			b.restartMaster()
			time.Sleep(25 * time.Second)
			b.add("w1", s.run)
			time.Sleep(10 * time.Second)
			if n := len(s.all()); n != 1 {
				t.Errorf("for the target %+v, %d tasks have started, want 1", target, n)
			}
		})
	}
}
