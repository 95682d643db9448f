package master

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func (b *cluster) runByID(id tasks.ID) *Run {
	b.t.Helper()
	r, err := b.m.Run(id)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func TestRunNowKeepsNextTimeAcrossRestart(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		begin := time.Now()
		id := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "1m"}))).ID()
		time.Sleep(20 * time.Second)

		run, err := b.runByID(id).RunNow(t.Context(), Changes{})
		if err != nil {
			t.Fatal(err)
		}
		b.wait(run)
		b.killMaster()
		b.restartMaster()
		if last, err := b.runByID(id).LastRun(); last != run.ID() {
			t.Errorf("LastRun = %s, %v; want %s", last, err, run.ID())
		}

		time.Sleep(time.Minute)
		all := s.all()
		if len(all) != 2 || all[1].at.Sub(begin).Round(time.Second) != time.Minute {
			t.Errorf("the starts are %v, want the second a minute after %v", all, begin)
		}
	})
}

func TestRunNowStartsOneRunAtATime(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		reported := b.recordReports()
		schedule := b.submit(cmd("fail", tasks.Any(), hourly))

		var wg sync.WaitGroup
		var refused atomic.Int32
		for range 5 {
			wg.Go(func() {
				if _, err := schedule.RunNow(t.Context(), Changes{}); errors.Is(err, ErrNotNow) {
					refused.Add(1)
				}
			})
		}
		wg.Wait()

		time.Sleep(5 * time.Second)
		if len(s.all()) != 1 || refused.Load() != 4 {
			t.Errorf("%d runs have started and %d were refused, want 1 and 4", len(s.all()), refused.Load())
		}
		if got := reported.all(); len(got) != 1 || got[0].Host != "w1" {
			t.Errorf("reported %+v, want one failure on w1", got)
		}
	})
}

func TestRunNowKeepsOrderOfJobs(t *testing.T) {
	withJournals(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("x", tasks.Any()))
		schedule := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "1h", After: []tasks.ID{first.ID()}})))
		if _, err := schedule.RunNow(t.Context(), Changes{}); !errors.Is(err, ErrNotNow) {
			t.Errorf("RunNow before the end of the earlier job = %v, want ErrNotNow", err)
		}

		time.Sleep(5 * time.Second)
		if _, err := schedule.RunNow(t.Context(), Changes{}); err != nil {
			t.Errorf("RunNow after the end of the earlier job = %v", err)
		}
	})
}

func TestCancelledScheduleKeepsLastRun(t *testing.T) {
	withJournals(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		options := durableOptions(true)
		hourly(&options)
		batch := openNumbers(t, b.m, options, 2)
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}

		for _, id := range []tasks.ID{batch.ID(), b.submit(cmd("x", tasks.Any(), hourly)).ID()} {
			run, err := b.runByID(id).RunNow(t.Context(), Changes{})
			if err != nil {
				t.Fatal(err)
			}
			b.m.Cancel(id, tasks.StopCancel)
			time.Sleep(5 * time.Second)
			b.killMaster()
			b.restartMaster()

			if last, err := b.runByID(id).LastRun(); last != run.ID() {
				t.Errorf("LastRun = %s, %v; want %s", last, err, run.ID())
			}
			if _, err := b.runByID(id).RunNow(t.Context(), Changes{}); !errors.Is(err, ErrNoSchedule) {
				t.Errorf("RunNow = %v, want ErrNoSchedule", err)
			}
		}
	})
}
