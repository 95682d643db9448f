package schedule

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func owner(name string) func(*Task, *tasks.Submission) {
	return func(_ *Task, s *tasks.Submission) { s.Options.Owner = name }
}

func TestOwnersTakeTurnsAndThenTheirRuns(t *testing.T) {
	b := newTable(1)
	b.queue("first", owner("ann"))
	b.act()
	for i := range 3 {
		b.queue(fmt.Sprint("a", i), owner("ann"))
	}
	for i := range 2 {
		b.queue(fmt.Sprint("X ", i), owner("bob"))
		b.queue(fmt.Sprint("Y ", i), owner("bob"))
	}
	b.queue("urgent", owner("ann"), priority(1))

	if got, want := b.order(), "urgent, X 0, a0, Y 0, a1, X 1, a2, Y 1"; got != want {
		t.Errorf("the worker gets %s, want %s", got, want)
	}
}

func TestBoundTasksWaitForTheTurnOfTheirOwner(t *testing.T) {
	b := newTable(1)
	b.queue("first", owner("ann"))
	b.act()
	for i := range 3 {
		b.queue(fmt.Sprint("a", i), owner("ann"), b.bound(0))
	}
	b.act()
	b.queue("b0", owner("bob"), b.bound(0))
	b.queue("b1", owner("bob"))

	if got, want := b.order(), "b0, a0, b1, a1, a2"; got != want {
		t.Errorf("the worker gets %s, want %s", got, want)
	}
}

func TestTasksElsewhereDoNotCostTheTurnAtAWorker(t *testing.T) {
	b := newTable(1, 1)
	only := func(name string) func(*Task, *tasks.Submission) {
		return func(_ *Task, s *tasks.Submission) { s.Target.On = []string{name} }
	}
	for i := range 5 {
		b.queue(fmt.Sprint("ANN ", i), owner("ann"), only("w1"))
		b.queue(fmt.Sprint("BOB ", i), owner("bob"), only("w0"))
	}
	b.act()
	b.queue("single", owner("ann"), only("w0"))

	b.end(b.workers[1], time.Minute)
	if got := b.end(b.workers[0], time.Minute); got != "single" {
		t.Errorf("w0 gets %q, want single", got)
	}
}

func TestWideTaskKeepsItsRoomWhenTheTurnPasses(t *testing.T) {
	for _, rivalIsBound := range []bool{false, true} {
		b := newTable(4)
		rival := []func(*Task, *tasks.Submission){owner("bob")}
		if rivalIsBound {
			rival = append(rival, b.bound(0))
		}
		for i := range 20 {
			b.queue(fmt.Sprint("BOB ", i), rival...)
		}
		b.act()
		wide := b.queue("wide", owner("ann"), slots(4))

		var did []string
		for range 4 {
			did = append(did, b.end(b.workers[0], time.Minute))
			b.s.takeTurn(wide, b.workers[0]) // as a task of ann without a slot does
		}
		if got := strings.Join(did, ""); got != "wide" {
			t.Errorf("bound rival %t: the worker gets %q, want only wide", rivalIsBound, got)
		}
	}
}

func TestWaitingTaskNamesOtherOwners(t *testing.T) {
	b := newTable(3)
	for i := range 4 {
		b.queue(fmt.Sprint("ANN ", i), owner("ann"))
	}
	b.act()
	own := b.queue("own", owner("ann"))
	other := b.queue("other", owner("bob"))

	if got, want := b.s.Why(own, nil), "all slots are busy on the only matching worker"; got != want {
		t.Errorf("behind its owner's tasks, Why = %q, want %q", got, want)
	}
	if got, want := b.s.Why(other, nil), "all slots are busy on the only matching worker (ann uses 3)"; got != want {
		t.Errorf("Why = %q, want %q", got, want)
	}

	b.end(b.workers[0], time.Minute)
	if got, want := b.s.HeldBy(own), " (ann uses 2, bob uses 1)"; got != want {
		t.Errorf("HeldBy = %q, want %q", got, want)
	}
}

func TestNoTaskOfSeveralOwnersWaitsBesideFreeWorker(t *testing.T) {
	for seed := range uint64(suite.Amount(20, 200)) {
		h := newHistory(seed, seed%2 == 0)
		h.owners = 3
		h.run(t, seed)
	}
}

// race lets two owners compete with full queues, and returns the percentage of the slots that the second has held.
func (b *table) race(runs [2]time.Duration, total time.Duration) int {
	names := [2]string{"LONG", "SHORT"}
	ends := map[*Task]time.Time{}
	var held [2]time.Duration

	for end := b.now.Add(total); b.now.Before(end); {
		for _, name := range names {
			for sh := b.s.shares[name]; sh == nil || b.queued(sh) < 20; sh = b.s.shares[name] {
				b.queue(name, owner(name))
			}
		}
		b.act()

		// Each worker runs its first tasks, and the others wait there.
		var next *Task
		for _, w := range b.workers {
			t := w.tasks.first
			for n := 0; t != nil && n < w.Info.Slots; n++ {
				if ends[t].IsZero() {
					t.Step = Started
					ends[t] = b.now.Add(runs[slices.Index(names[:], t.Owner.(string))])
				}
				if next == nil || ends[t].Before(ends[next]) {
					next = t
				}
				t = t.next
			}
		}

		i := slices.Index(names[:], next.Owner.(string))
		held[i] += runs[i]
		b.now = ends[next]
		delete(ends, next)

		o := &tasks.Outcome{Started: b.now.Add(-runs[i]), Finished: b.now}
		next.Class.Observe(o)
		next.Charge(o)
		b.s.Release(next)
		b.s.Leave(next.Class)
	}
	return int(100 * held[1] / (held[0] + held[1]))
}

func (b *table) queued(sh *share) (n int) {
	for _, c := range b.s.classes {
		if c.share == sh {
			n += c.queue.n
		}
	}
	return n
}

func TestOwnersHoldEqualSlotsWhateverTheirTasksTake(t *testing.T) {
	for _, workers := range [][]int{{1}, {2}, {3}, {4}, {1, 1, 1, 1}, {1, 3, 8}} {
		for _, short := range []time.Duration{50 * time.Millisecond, time.Millisecond} { // the second kind is sent ahead
			long := 100 * short
			got := newTable(workers...).race([2]time.Duration{long, short}, 30*long)
			if got < 33 || got > 67 {
				t.Errorf("slots %v: tasks of %v held %d %% beside tasks of %v, want about half", workers, short, got, long)
			}
		}
	}
}

func TestNewOwnerGetsHalfOfSingleSlotWorkers(t *testing.T) {
	b := newTable(1, 1, 1, 1)
	for i := range 20 {
		b.queue(fmt.Sprint("ANN ", i), owner("ann"))
	}
	b.act()
	for i := range 20 {
		b.queue(fmt.Sprint("BOB ", i), owner("bob"))
	}

	for _, w := range b.workers {
		b.end(w, 8*time.Hour)
	}
	if ann, bob := b.s.shares["ann"].held, b.s.shares["bob"].held; ann != 2 || bob != 2 {
		t.Errorf("ann uses %d slots and bob %d, want two each", ann, bob)
	}
}

func TestOneTaskStandsByAtSingleSlotOfSeveralMasters(t *testing.T) {
	b := newTable(1)
	for i := range 3 {
		b.queue(fmt.Sprint("LIST ", i))
	}
	b.act()

	b.s.Report(b.workers[0], 2, b.now)
	if got := b.act(); got != "LIST 1" {
		t.Errorf("a worker with a task of another master gets %q, want LIST 1", got)
	}
}

func TestUnavailableWorkerGetsOnlyForcedTasks(t *testing.T) {
	b := newTable(3)
	w := b.workers[0]
	w.Unavailable = true
	b.s.Changed(w)

	b.queue("any")
	b.queue("bound", b.bound(0))
	b.queue("forced", b.bound(0), func(_ *Task, s *tasks.Submission) { s.Target.Force = true })
	if got := b.act(); got != "forced" {
		t.Errorf("the unavailable worker gets %q, want forced", got)
	}

	w.Unavailable = false
	b.s.Changed(w)
	if got := b.act(); got != "bound, any" {
		t.Errorf("the available worker gets %q, want bound, any", got)
	}
}

func TestTasksRecalledFromSharedWorkerAreReplaced(t *testing.T) {
	b := newTable(1, 1)
	for i := range 9 {
		b.queue(fmt.Sprint("LIST ", i))
	}
	b.act()

	shared, own := b.workers[0], b.workers[1]
	for range 3 {
		b.now = b.now.Add(time.Second)
		b.s.Report(shared, 3, b.now)
		b.act()
	}

	got := b.end(own, time.Minute)
	if !strings.HasPrefix(got, "recall") || !strings.HasSuffix(got, "from w0, LIST 4, LIST 5, LIST 3") || b.s.paused(shared) {
		t.Errorf("the actions are %q, paused: %t; want that two later tasks replace the recalled ones", got, b.s.paused(shared))
	}
}
