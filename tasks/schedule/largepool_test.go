package schedule

import (
	"fmt"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestReportWakesOnlyWorkersThatCanTakeATask(t *testing.T) {
	onFirstTwo := func(_ *Task, s *tasks.Submission) { s.Target.On = []string{"w0", "w1"} }
	b := newTable(slices.Repeat([]int{1}, 100)...)
	b.queue("bound", b.bound(99))
	movable := b.queue("movable", onFirstTwo)
	b.act()

	b.s.Report(b.workers[99], 2, b.now)
	if n := len(b.s.dueWorkers); n != 1 {
		t.Errorf("a report about a bound task wakes %d workers, want only its own", n)
	}
	b.act()

	b.s.Report(movable.Worker, 2, b.now)
	if n := len(b.s.dueWorkers); n != 2 {
		t.Errorf("a report about a task for two workers wakes %d, want these two", n)
	}
	wantSteps(t, b.act(), "recall movable from "+movable.Worker.ID)
}

func TestSearchForAnnouncementsContinuesAtNextDecision(t *testing.T) {
	const workers = 3 * maxFruitless
	b := newTable(slices.Repeat([]int{1}, workers)...)
	for i := range workers + 1 {
		b.queue(fmt.Sprint("L ", i), inputs(1))
	}
	b.steps()

	// Only the last worker has a reason for an announcement.
	b.s.announced.turn = 0
	b.queue("own", b.bound(workers-1), inputs(2), priority(1))

	var decisions []string
	for range 3 {
		decisions = append(decisions, b.steps())
	}
	want := []string{"", "", fmt.Sprintf("w%d expects own", workers-1)}
	if !slices.Equal(decisions, want) {
		t.Errorf("steps of three decisions = %q, want %q", decisions, want)
	}
}
