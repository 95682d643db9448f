package schedule

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
)

func need(text string) func(*Task, *tasks.Submission) {
	return func(_ *Task, s *tasks.Submission) { s.Options.Need = text }
}

// give sets the resources of a worker.
func (b *table) give(i int, r tasks.Resources) {
	info := b.workers[i].Info
	info.Resources = r
	b.s.Update(b.workers[i], info)
}

func TestTaskWaitsForItsResourceAndNamesTheHolders(t *testing.T) {
	b := newTable(4)
	b.give(0, tasks.Resources{tasks.GPU: 2})
	first, second, third := b.queue("a", need("gpu=1")), b.queue("b", need("gpu=1")), b.queue("c", need("gpu=1"))
	b.queue("plain")
	if got := b.act(); got != "a, b, plain" {
		t.Errorf("assigned %q, want a, b, plain", got)
	}
	want := fmt.Sprintf("waits for gpu: 2 of 2 in use on w0 by %s, %s", first.ID.Short(), second.ID.Short())
	if got := b.s.Why(third, nil); got != want {
		t.Errorf("Why = %q, want %q", got, want)
	}
	if got := b.end(b.workers[0], time.Minute); got != "c" {
		t.Errorf("after the end of a: assigned %q, want c", got)
	}
}

func TestNeedThatNoWorkerMeetsIsExplained(t *testing.T) {
	b := newTable(1, 1, 1)
	b.workers[2].Info.TooOld = true
	b.give(0, tasks.Resources{tasks.GPU: 1, tasks.Memory: 4e9, dispatch.Beside: 0})
	b.give(1, tasks.Resources{tasks.Memory: 4e9, dispatch.Beside: 0})
	const old = "1 is too old for this pool (w2)"
	for want, change := range map[string]func(*Task, *tasks.Submission){
		"1 has fewer than 2 GPUs, 1 has no GPU, " + old: need("gpu=2"),
		old + ", 2 have less than 8.0GB of memory":      need("memory=8GB"),
		old + ", 2 have a policy that forbids -slots 0": slots(tasks.NoSlot),
	} {
		task := b.queue(want[len(want)-1:]+"x", change)
		if did, got := b.act(), b.s.Explain(task.Class); did != "" || got != "none of the 3 workers matches: "+want {
			t.Errorf("assigned %q; Explain = %q, want %q", did, got, want)
		}
	}
}

func TestTaskWithoutSlotPassesOneThatWaitsForAll(t *testing.T) {
	b := newTable(2)
	b.give(0, tasks.Resources{dispatch.Beside: 1})
	b.queue("running")
	b.act()
	b.queue("whole", slots(tasks.AllSlots), b.bound(0))
	b.queue("look", slots(tasks.NoSlot), b.bound(0))
	b.queue("second", slots(tasks.NoSlot))
	b.queue("small")
	if got := b.act(); got != "look" {
		t.Errorf("assigned %q, want look", got)
	}
}

// Short tasks also wait at the worker, so none of its slots is ever free while they last.
func TestLargeTaskDoesNotStarveBehindSmallOnes(t *testing.T) {
	for name, change := range map[string]func(*Task, *tasks.Submission){"all slots": slots(tasks.AllSlots), "a GPU": need("gpu=1"),
		"one slot and another class": func(_ *Task, s *tasks.Submission) { s.Target.Except = []string{"other"} }} {
		for _, ran := range []time.Duration{time.Minute, time.Millisecond} {
			t.Run(fmt.Sprint(name, " beside tasks of ", ran), func(t *testing.T) {
				b := newTable(4)
				w := b.workers[0]
				w.RTT = time.Millisecond
				b.give(0, tasks.Resources{tasks.GPU: 1})
				for i := range 200 {
					b.queue(fmt.Sprint("SMALL ", i))
				}
				b.act()
				for range 10 {
					b.end(w, ran)
				}
				b.queue("large", change)
				did := b.act()
				for range w.tasks.n + 2 {
					did += b.end(w, ran)
				}
				if !strings.Contains(did, "large") {
					t.Errorf("assigned %q, want large among them", did)
				}
			})
		}
	}
}
