package schedule

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func inputs(digest int) func(*Task, *tasks.Submission) {
	return func(t *Task, _ *tasks.Submission) { t.Inputs = uint16(digest) }
}

// withInputs returns a table whose workers have one slot and run the first tasks of a list with an input for each.
func withInputs(workers, length int) *table {
	var one []int
	for range workers {
		one = append(one, 1)
	}

	b := newTable(one...)
	for i := range length {
		b.queue(fmt.Sprint("L ", i), inputs(i+1))
	}
	return b
}

// steps returns the assignments, announcements and withdrawals as text.
func (b *table) steps() string {
	verbs := map[ActionKind]string{Assign: "gets", Announce: "expects", Withdraw: "forgets"}

	var did []string
	for a := range b.s.Actions(b.now) {
		if verb := verbs[a.Kind]; verb != "" {
			did = append(did, fmt.Sprintf("%s %s %s", a.Worker.ID, verb, a.Task.Owner))
		}
	}
	return strings.Join(did, ", ")
}

// finish ends the first task of the i-th worker, and returns the steps that follow.
func (b *table) finish(i int) string {
	t := b.workers[i].tasks.first
	b.s.Release(t)
	b.s.Leave(t.Class)
	return b.steps()
}

func wantSteps(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("steps = %q, want %q", got, want)
	}
}

func TestWorkerGetsTheTaskThatWasAnnouncedToIt(t *testing.T) {
	b := withInputs(2, 8)
	wantSteps(t, b.steps(), "w1 gets L 0, w0 gets L 1, w0 expects L 2, w1 expects L 3, w0 expects L 4, w1 expects L 5")
	wantSteps(t, b.finish(1), "w1 gets L 3, w1 expects L 6")
	wantSteps(t, b.finish(0), "w0 gets L 2, w0 expects L 7")
}

func TestIdleWorkerGetsTaskThatWasAnnouncedToAnother(t *testing.T) {
	b := withInputs(2, 3)
	b.steps()
	wantSteps(t, b.finish(1), "w0 forgets L 2, w1 gets L 2")

	b.finish(0)
	b.finish(1)
	if !b.s.Idle() {
		t.Errorf("something is left after all tasks have ended: %+v", b.s.announced)
	}
}

func TestAnnouncedTaskDelaysNoUrgentTask(t *testing.T) {
	b := withInputs(1, 3)
	b.steps()
	b.queue("urgent", priority(1))
	wantSteps(t, b.finish(0), "w0 gets urgent")
}

func TestAnnouncedTaskDoesNotWaitForLongTask(t *testing.T) {
	b := withInputs(2, 50)
	b.steps()

	for range 6 {
		if got := b.finish(1); strings.Contains(got, "w1 gets L 2") {
			if strings.Contains(got, "w0 expects") {
				t.Errorf("steps = %q; want no further announcement to the slow worker", got)
			}
			return
		}
	}
	t.Error("six later tasks have overtaken the task that was announced to the slow worker")
}

func TestSharedInputsAreNotAnnounced(t *testing.T) {
	b := newTable(1)
	for i := range 3 {
		b.queue(fmt.Sprint("L ", i), inputs(7))
	}
	wantSteps(t, b.steps(), "w0 gets L 0")
	wantSteps(t, b.finish(0), "w0 gets L 1")
}

func TestInputsOfWithdrawnTaskAreAnnouncedAgain(t *testing.T) {
	b := withInputs(1, 1)
	cancelled := b.queue("cancelled", inputs(7))
	wantSteps(t, b.steps(), "w0 gets L 0, w0 expects cancelled")

	b.s.Release(cancelled)
	b.s.Leave(cancelled.Class)
	wantSteps(t, b.steps(), "w0 forgets cancelled")

	b.queue("again", inputs(7))
	wantSteps(t, b.steps(), "w0 expects again")
}

func TestInputsOfTaskThatLeftItsWorkerAreAnnouncedAgain(t *testing.T) {
	b := newTable(1)
	b.queue("cancelled", inputs(7))
	b.queue("long")
	wantSteps(t, b.steps(), "w0 gets cancelled")
	wantSteps(t, b.finish(0), "w0 gets long")

	b.queue("again", inputs(7))
	wantSteps(t, b.steps(), "w0 expects again")
}

func TestAnnouncementIsRepeatedOnNewLink(t *testing.T) {
	b := withInputs(1, 2)
	b.steps()

	w := b.workers[0]
	b.s.Unlinked(w)
	wantSteps(t, b.steps(), "")

	w.Linked = true
	b.s.Wake(w)
	wantSteps(t, b.steps(), "w0 expects L 1")
}

func TestBacklogOfFilesDelaysOnlyItsClass(t *testing.T) {
	b := newTable(1)
	w := b.workers[0]
	c := b.queue("L 0").Class
	b.s.Returning(w, c, maxBacklogBytes)
	arrived := b.s.Returning(w, c, maxBacklogBytes)
	wantSteps(t, b.steps(), "")

	b.queue("quick")
	wantSteps(t, b.steps(), "w0 gets quick")
	wantSteps(t, b.finish(0), "")

	arrived()
	wantSteps(t, b.steps(), "w0 gets L 0")
}

// Cancels and calls wait behind the offers on a link.
func TestFewLargeSpecsAreSentAhead(t *testing.T) {
	b := newTable(1)
	w := b.workers[0]
	w.RTT = time.Second
	spec := make([]byte, 64<<10)
	for i := range 100 {
		task := b.queue(fmt.Sprint("L ", i), func(t *Task, _ *tasks.Submission) { t.Spec = spec })
		task.Class.typicalRun = time.Millisecond
	}

	b.act()
	if want := maxAheadBytes + len(spec); w.tasks.bytes != want {
		t.Errorf("the worker has %d bytes of specs, want %d", w.tasks.bytes, want)
	}
}
