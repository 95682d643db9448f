package schedule

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/holdings"
)

// placed is a table whose tasks have an input each.
type placed struct {
	*table
	files map[*Task]*Files
}

// newPlaced returns idle workers.
func newPlaced(slots ...int) *placed {
	b := &placed{newTable(slots...), map[*Task]*Files{}}
	b.s.Hints = &holdings.Table{}
	b.s.FilesOf = func(t *Task) *Files { return b.files[t] }
	b.steps()
	return b
}

// newBusy returns two workers whose only slots are in use.
func newBusy() *placed {
	b := newPlaced(1, 1)
	b.queue("first", b.bound(0))
	b.queue("second", b.bound(1))
	b.steps()
	return b
}

// heldBy gives a task a new input that some workers hold.
func (b *placed) heldBy(holders ...string) func(*Task, *tasks.Submission) {
	return func(t *Task, _ *tasks.Submission) {
		t.Inputs = uint16(len(b.files) + 1)
		key := holdings.KeyOf(fmt.Sprintf("%032x", t.Inputs))
		b.files[t] = &Files{List: []File{{key, MinSavedBytes}}}
		for _, id := range holders {
			b.s.Hints.Note(key, id)
		}
	}
}

func TestWorkersGetTheTasksWhoseInputsTheyHold(t *testing.T) {
	b := newBusy()
	for i, holder := range []string{"w0", "w0", "w0", "w1"} {
		b.queue(fmt.Sprint("L ", i), b.heldBy(holder))
	}

	wantSteps(t, b.steps(), "w0 expects L 0, w1 expects L 3, w0 expects L 1")
	wantSteps(t, b.finish(1), "w1 gets L 3")
	wantSteps(t, b.finish(0), "w0 gets L 0, w0 expects L 2")
}

func TestNoWorkerIdlesForAHolder(t *testing.T) {
	b := newBusy()
	b.finish(1)
	b.queue("task", b.heldBy("w0"))
	wantSteps(t, b.steps(), "w1 gets task")
}

func TestSingleTaskFindsItsFreeHolderInALargePool(t *testing.T) {
	var slots []int
	for range 100 {
		slots = append(slots, 2)
	}

	b := newPlaced(slots...)
	b.queue("other", b.bound(57))
	b.steps()
	b.queue("task", b.heldBy("gone", "w57"))
	wantSteps(t, b.steps(), "w57 gets task")
}

func TestPreferenceOfTheTargetPrecedesAHolder(t *testing.T) {
	b := newPlaced(1, 2)
	b.queue("task", b.heldBy("w0"), func(_ *Task, s *tasks.Submission) { s.Target.Prefer = "slots" })
	wantSteps(t, b.steps(), "w1 gets task")
}

func TestHeldInputsPassNoUrgentTask(t *testing.T) {
	b := newBusy()
	b.queue("held", b.heldBy("w1"))
	b.queue("urgent", b.heldBy("w0"), priority(1))
	b.steps()

	if got := b.finish(1); !strings.Contains(got, "w1 gets urgent") {
		t.Errorf("steps = %q, want w1 to get the urgent task", got)
	}
}

func TestTaskDoesNotStarveWhileItsHolderIsBusy(t *testing.T) {
	b := newBusy()
	b.queue("L first", b.heldBy("w0"))
	for i := range 3 * minWindow {
		b.queue(fmt.Sprint("L ", i), b.heldBy("w1"))
	}
	b.steps()

	const most = minWindow + 2*announcedPerTask
	for range most + 1 {
		if strings.Contains(b.finish(1), "w1 gets L first") {
			return
		}
	}
	t.Errorf("more than %d tasks have overtaken the first", most)
}

func TestNewInputsKeepTheirOrder(t *testing.T) {
	b := newBusy()
	for i := range 6 {
		b.queue(fmt.Sprint("L ", i), b.heldBy())
	}

	wantSteps(t, b.steps(), "w0 expects L 0, w1 expects L 1, w0 expects L 2, w1 expects L 3")
	wantSteps(t, b.finish(1), "w1 gets L 1, w1 expects L 4")
	wantSteps(t, b.finish(0), "w0 gets L 0, w0 expects L 5")
}

// siblingOf gives a task the key of a family.
func (b *placed) siblingOf(family byte) func(*Task, *tasks.Submission) {
	return func(t *Task, _ *tasks.Submission) {
		b.files[t] = &Files{}
		b.files[t].AddSiblings(holdings.Key{family})
	}
}

func TestSiblingsShareAWorkerUnlessAnotherWouldIdle(t *testing.T) {
	b := newBusy()
	for i, family := range []byte("aabb") {
		b.queue(fmt.Sprint("L ", i), b.siblingOf(family))
	}
	b.steps()

	wantSteps(t, b.finish(0), "w0 gets L 0")
	wantSteps(t, b.finish(1), "w1 gets L 2")
	wantSteps(t, b.finish(1), "w1 gets L 3")
	wantSteps(t, b.finish(1), "w1 gets L 1")
}
