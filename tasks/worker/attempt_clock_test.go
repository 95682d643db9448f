package worker

import (
	"testing"
	"time"
	"unsafe"

	"github.com/scagent/scagent/tasks"
)

// afterStep returns what time.Now shows a minute after start, if the clock was set meanwhile.
func afterStep(t *testing.T, start time.Time, step time.Duration) time.Time {
	end := start.Add(time.Minute + step)

	// No function of package time changes only one of the two readings.
	type layout struct {
		_         uint64
		monotonic time.Duration
	}
	(*layout)(unsafe.Pointer(&end)).monotonic -= step

	if end.Sub(start) != time.Minute {
		t.Fatal("the layout of time.Time has changed")
	}
	return end
}

func TestOutcomeDoesNotCountStepOfClock(t *testing.T) {
	start := time.Now() // times of a bubble have no monotonic reading

	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		for _, step := range []time.Duration{5 * time.Hour, -5 * time.Hour} {
			o := tasks.Outcome{Started: start, Finished: afterStep(t, start, step)}
			r.w.complete(&attempt{w: r.w, task: &tasks.Task{}}, &o)

			if took := o.Finished.Round(0).Sub(o.Started.Round(0)); took != time.Minute {
				t.Errorf("after a step of %v, the stored times are %v apart; want a minute", step, took)
			}
		}
	})
}
