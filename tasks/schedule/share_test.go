package schedule

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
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

	if got, want := b.s.Why(own, nil), "1 worker matches, all slots busy"; got != want {
		t.Errorf("behind its owner's tasks, Why = %q, want %q", got, want)
	}
	if got, want := b.s.Why(other, nil), "1 worker matches, all slots busy (ann holds 3)"; got != want {
		t.Errorf("Why = %q, want %q", got, want)
	}

	b.end(b.workers[0], time.Minute)
	if got, want := b.s.HeldBy(own), " (ann holds 2, bob holds 1)"; got != want {
		t.Errorf("HeldBy = %q, want %q", got, want)
	}
}

func TestNoTaskOfSeveralOwnersWaitsBesideFreeWorker(t *testing.T) {
	for seed := range uint64(200) {
		h := newHistory(seed, seed%2 == 0)
		h.owners = 3
		h.run(t, seed)
	}
}
