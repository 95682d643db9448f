package workdir

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks/exec/internal/filetimes"
)

func TestTaskWaitsUntilEditsAreInThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		at := func(d time.Duration) int64 { return began.Add(d).UnixNano() }

		files := []filetimes.File{
			{Name: "edited", Sent: at(-time.Second), Shown: at(300 * time.Millisecond)},
			{Name: "dated by the user", Sent: at(time.Second), Shown: at(time.Second)},
		}
		plan := newTimePlan(&filetimes.Job{Began: at(0), Parts: []filetimes.Part{{Files: files}}})

		for range 2 { // a later task of the job doesn't wait again
			plan.awaitDue(time.Now())
			if waited := time.Since(began); waited != 300*time.Millisecond {
				t.Errorf("the task starts after %v, want 300ms", waited)
			}
		}
	})
}
