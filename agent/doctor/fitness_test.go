package doctor

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/exec/fitness"
)

func TestWorkerIsFitSoonAfterTheTaskThatFilledItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var disk, announced atomic.Value
		disk.Store(fitness.DiskFull)

		w := fitnessWatch{
			checkRoom: func(string) string { return disk.Load().(string) },
			tryTask:   func() string { return disk.Load().(string) },
			shrink:    func(int64) int64 { return 0 },
			announce:  func(unfit string) { announced.Store(unfit) },
			beat:      time.After,
			turned:    wake.New(),
		}
		go w.run(t.Context())

		time.Sleep(roomEvery + time.Second)
		if got := announced.Load(); got != fitness.DiskFull {
			t.Fatalf("the worker announces %q, want a full disk", got)
		}

		// The files go a moment after the task.
		w.turned.Send()
		time.Sleep(100 * time.Millisecond)
		disk.Store(fitness.Fit)

		time.Sleep(200 * time.Millisecond)
		if got := announced.Load(); got != fitness.Fit {
			t.Errorf("the worker still announces %q", got)
		}
	})
}
