package schedule

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
)

// table has a Scheduler with workers w0, w1, and so on, whose tasks run until they are ended.
type table struct {
	s       *Scheduler
	now     time.Time
	workers []*Worker
	groups  map[string]*Group
	made    byte
}

func newTable(slots ...int) *table {
	b := &table{s: New(), now: time.Unix(1e9, 0), groups: map[string]*Group{}}
	for i, n := range slots {
		w := &Worker{ID: fmt.Sprint("w", i), Linked: true}
		b.s.Add(w)
		b.s.Update(w, dispatch.Worker{ID: w.ID, Name: w.ID, Slots: n, Available: true, Known: true, Kinds: []tasks.Kind{tasks.Command}})
		b.workers = append(b.workers, w)
	}
	return b
}

// queue queues a task, whose run is the first word of its name. Runs with a name in capitals have several tasks.
func (b *table) queue(name string, change ...func(*Task, *tasks.Submission)) *Task {
	run, _, _ := strings.Cut(name, " ")
	sub := tasks.Submission{Target: tasks.Target{N: 1}, Options: tasks.DefaultOptions()}
	sub.Task.Kind = tasks.Command
	t := &Task{Owner: name}
	for _, f := range change {
		f(t, &sub)
	}
	b.made++
	t.ID[0] = b.made
	if b.groups[run] == nil {
		b.groups[run] = &Group{Options: &sub.Options}
	}
	t.Group = b.groups[run]
	group := tasks.ID{}
	if run == strings.ToUpper(run) {
		copy(group[:], run)
	}
	var err error
	if t.Class, err = b.s.Class(&sub, group); err != nil {
		panic(err)
	}
	b.s.Enter(t.Class)
	b.s.Queue(t, false)
	return t
}

func priority(n int) func(*Task, *tasks.Submission) {
	return func(_ *Task, s *tasks.Submission) { s.Options.Priority = n }
}

func slots(n int) func(*Task, *tasks.Submission) {
	return func(_ *Task, s *tasks.Submission) { s.Options.Slots = n }
}

func (b *table) bound(i int) func(*Task, *tasks.Submission) {
	return func(t *Task, _ *tasks.Submission) { t.Bound = b.workers[i] }
}

// act returns the actions as text.
func (b *table) act() string {
	var did []string
	for a := range b.s.Actions(b.now) {
		switch a.Kind {
		case Assign:
			a.Task.Step = Offered
			did = append(did, fmt.Sprint(a.Task.Owner))
		case Recall:
			for _, t := range a.Tasks {
				did = append(did, fmt.Sprintf("recall %s from %s", t.Owner, a.Worker.ID))
			}
		case Refuse:
			did = append(did, fmt.Sprintf("refuse %s", a.Task.Owner))
		}
	}
	return strings.Join(did, ", ")
}

// end ends the first task of a worker after it ran for a while, and returns the actions that follow.
func (b *table) end(w *Worker, ran time.Duration) string {
	t := w.tasks.first
	o := &tasks.Outcome{Started: b.now, Finished: b.now.Add(ran)}
	t.Class.Observe(o)
	t.Charge(o)
	b.s.Release(t)
	b.s.Leave(t.Class)
	return b.act()
}

// order returns the order in which the only worker gets the tasks.
func (b *table) order() string {
	var did []string
	for b.workers[0].tasks.n > 0 {
		if next := b.end(b.workers[0], time.Minute); next != "" {
			did = append(did, next)
		}
	}
	return strings.Join(did, ", ")
}

func TestOrder(t *testing.T) {
	b := newTable(1)
	b.queue("first")
	b.act()
	b.queue("a")
	b.queue("b", priority(1))
	b.queue("c", priority(-1))
	b.queue("d", b.bound(0))
	b.queue("e", priority(1))
	b.queue("f", b.bound(0), priority(1))
	b.queue("g")
	if got, want := b.order(), "f, b, e, d, a, g, c"; got != want {
		t.Errorf("the worker gets %s, want %s", got, want)
	}
}

// A quick command beside a long list gets one of the next free slots.
func TestRunsTakeTurns(t *testing.T) {
	b := newTable(1)
	for i := range 6 {
		b.queue(fmt.Sprint("LIST ", i))
	}
	b.act()
	b.end(b.workers[0], time.Minute)
	b.queue("quick")
	for i := range 3 {
		b.queue(fmt.Sprint("OTHER ", i))
	}
	b.queue("second", func(_ *Task, s *tasks.Submission) { s.Target.Except = []string{"w7"} }) // in a class of its own
	if got, want := b.order(), "LIST 2, quick, OTHER 0, second, LIST 3, OTHER 1, LIST 4, OTHER 2, LIST 5"; got != want {
		t.Errorf("the worker gets %s, want %s", got, want)
	}
}

// A run does not wait for ever while others are submitted all the time.
func TestNewRunsDoNotStarveList(t *testing.T) {
	b := newTable(1)
	for i := range 100 {
		b.queue(fmt.Sprint("LIST ", i))
	}
	b.act()
	got := 0
	for i := range 100 {
		b.queue(fmt.Sprint("a", i))
		if i%4 == 0 {
			b.queue(fmt.Sprint("b", i))
		}
		if strings.HasPrefix(b.end(b.workers[0], time.Minute), "LIST") {
			got++
		}
	}
	if got < 5 {
		t.Errorf("the list got %d of 100 slots, want at least 5", got)
	}
}

// Otherwise each answer would start recalls for all idle workers, and the work would grow with the square of their number.
func TestWorkerAwaitsAnswerToItsOwnRecall(t *testing.T) {
	b := newTable(1, 1, 1)
	busy, other := b.workers[0], b.workers[2]
	for i := range 3 {
		task := b.queue(fmt.Sprint("LIST ", i))
		b.s.Release(task)
		b.s.Take(task, busy)
		task.Step = Offered
	}
	other.Draining = true
	b.s.Wake(b.workers[1])
	if did := b.act(); strings.Count(did, "LIST") != 1 {
		t.Fatalf("did %q, want one recall for the idle worker", did)
	}
	b.s.Returned(other)
	if did := b.act(); did != "" {
		t.Errorf("after the answer of another worker: did %q, want nothing", did)
	}
	b.s.Returned(busy)
	if did := b.act(); strings.Count(did, "LIST") != 1 {
		t.Errorf("after an answer without the task: did %q, want another recall", did)
	}
}

func TestRecalledTaskMovesIfAReportOvertakesIt(t *testing.T) {
	b := newTable(1, 1)
	task := b.queue("a")
	b.act()
	busy := task.Worker
	idle := b.workers[1-busy.index]

	b.s.Report(busy, 2, b.now) // a task of another master has the slot
	if got, want := b.act(), "recall a from "+busy.ID; got != want {
		t.Fatalf("actions = %q, want %q", got, want)
	}

	b.s.Report(busy, 2, b.now)
	b.act()

	b.s.Release(task)
	b.s.Queue(task, true)
	b.s.Returned(busy)
	b.act()
	if task.Worker != idle {
		t.Errorf("the task went to %s, want %s", task.Worker.ID, idle.ID)
	}
}

func TestReturnedTaskKeepsItsPlace(t *testing.T) {
	b := newTable(1)
	first := b.queue("LIST 0")
	b.act()
	for i := range 3 {
		b.queue(fmt.Sprint("LIST ", i+1))
	}
	b.workers[0].PausedUntil = b.now.Add(time.Second)
	b.s.Release(first)
	b.s.Queue(first, true)
	b.act()
	b.now = b.now.Add(time.Second)
	b.s.Wake(b.workers[0])
	if got := b.act() + ", " + b.order(); got != "LIST 0, LIST 1, LIST 2, LIST 3" {
		t.Errorf("the worker gets %s, want the returned task first", got)
	}
}

// A task with several slots starts although there is always a small task for the next free one.
func TestWideTaskStarts(t *testing.T) {
	for _, where := range []string{"any", "bound"} {
		b := newTable(3, 3)
		for range 6 {
			b.queue("SMALL x")
		}
		b.act()
		change := []func(*Task, *tasks.Submission){slots(3)}
		if where == "bound" {
			change = append(change, b.bound(1))
		}
		wide := b.queue("wide", change...)
		for i := 0; wide.Queued(); i++ {
			if i > 12 {
				t.Fatalf("%s: it still waits after %d tasks have ended", where, i)
			}
			b.queue("SMALL x")
			if w := b.workers[i%2]; w.tasks.n > 0 {
				b.end(w, time.Minute)
			}
		}
	}
}

func TestRefusesTaskThatNeverFits(t *testing.T) {
	b := newTable(2)
	b.queue("wide", slots(3), b.bound(0))
	b.queue("small", b.bound(0))
	if got, want := b.act(), "refuse wide, small"; got != want {
		t.Errorf("actions: %s; want %s", got, want)
	}
}

// A worker gets as many short tasks as end during a round trip, and no long ones beyond its slots.
func TestShortTasksAreSentAhead(t *testing.T) {
	for _, c := range []struct {
		ran      time.Duration
		attempts int
		want     int
	}{{time.Second, 3, 2}, {5 * time.Millisecond, 3, 10}, {5 * time.Millisecond, 1, 2}} {
		b := newTable(2)
		w := b.workers[0]
		w.RTT = 9500 * time.Microsecond
		for range 100 {
			b.queue("LIST x", func(_ *Task, s *tasks.Submission) { s.Options.Attempts = c.attempts })
		}
		b.act()
		b.end(w, c.ran)
		if w.tasks.n != c.want {
			t.Errorf("of tasks that take %v, with at most %d attempts, a worker with 2 slots has %d, want %d", c.ran, c.attempts, w.tasks.n, c.want)
		}
	}
}

func TestTasksThatTakeNoTimeDoNotFloodNearWorker(t *testing.T) {
	b := newTable(2)
	for range 3000 {
		b.queue("LIST x")
	}
	b.act()
	b.end(b.workers[0], time.Nanosecond)
	if n := b.workers[0].tasks.n; n != 1002 {
		t.Errorf("a worker with 2 slots has %d tasks, want 1000 beyond its slots", n)
	}
}

func TestWorkersShareTasksThatAreSentAhead(t *testing.T) {
	b := newTable(1, 1, 1, 1)
	for _, w := range b.workers {
		w.RTT = time.Second
	}
	for range 2 * maxAhead {
		b.queue("LIST x")
	}
	b.act()
	b.end(b.workers[0], time.Nanosecond)
	if n, want := b.workers[0].tasks.n, 2+maxAhead/4; n != want {
		t.Errorf("one of four distant workers has %d tasks, want %d", n, want)
	}
}

// Tasks that wait behind those of another master go to a worker that has room.
func TestTaskIsRecalledForWorkerWithRoom(t *testing.T) {
	b := newTable(1, 1)
	b.queue("a")
	b.queue("b")
	b.act()
	b.s.Report(b.workers[1], 2, b.now) // the task there waits for one of another master
	b.act()
	waiting := b.workers[1].tasks.first.Owner
	if got, want := b.end(b.workers[0], time.Minute), fmt.Sprintf("recall %s from w1", waiting); got != want {
		t.Errorf("actions: %s; want %s", got, want)
	}
}

// A task avoids the worker on which it failed as long as another matches, and returns when that was long ago.
func TestTaskAvoidsWorkerThatFailedIt(t *testing.T) {
	b := newTable(1, 1)
	task := b.queue("a")
	b.act()
	bad, other := task.Worker, b.workers[0]
	if bad == other {
		other = b.workers[1]
	}
	b.queue("long", func(t *Task, _ *tasks.Submission) { t.Bound = other })
	b.act()
	task.Avoid(bad.ID, Failed)
	b.s.Release(task)
	b.s.Queue(task, true)
	if got := b.act(); got != "" {
		t.Errorf("actions: %s; want the task to wait for the other worker", got)
	}
	b.s.Forgive(task, Unable)
	if got := b.act(); got != "a" || task.Worker != bad {
		t.Errorf("actions: %s; want the task to return to the first worker", got)
	}
}

// The cost of a free slot grows with the number of classes, so that must not grow with the tasks.
func TestClassesAreFew(t *testing.T) {
	b := newTable(1)
	for i := range 500 {
		b.queue(fmt.Sprint("a", i), func(_ *Task, s *tasks.Submission) {
			s.Options.Priority, s.Options.Timeout, s.Options.Retry = i, time.Duration(i)*time.Second, i%3
		})
	}
	if n := len(b.s.classes); n != 1 {
		t.Errorf("500 tasks with options of their own are in %d classes, want 1", n)
	}
	for i := range 200 {
		sub := tasks.Submission{Target: tasks.Target{Except: []string{fmt.Sprint(i)}}}
		if _, err := b.s.Class(&sub, tasks.ID{}); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(b.s.classes); n > 1+maxIdleClasses || n != len(b.s.byKey) {
		t.Errorf("%d classes are kept, want at most %d", n, 1+maxIdleClasses)
	}
}

// BenchmarkTask measures the assignment and the end of a task. The cost must grow neither with the workers nor with
// the queue.
func BenchmarkTask(b *testing.B) {
	for _, workers := range []int{1, 100, 10_000} {
		for _, queued := range []int{1000, 100_000} {
			b.Run(fmt.Sprintf("workers=%d/queued=%d", workers, queued), func(b *testing.B) {
				many := make([]int, workers)
				for i := range many {
					many[i] = 2
				}
				t := newTable(many...)
				for range queued + 2*workers {
					t.queue("LIST x")
				}
				t.act()
				for i := 0; b.Loop(); i++ {
					w := t.workers[i%workers]
					task := w.tasks.first
					t.s.Release(task)
					t.s.Queue(task, false)
					for a := range t.s.Actions(t.now) {
						a.Task.Step = Offered
					}
				}
			})
		}
	}
}

func TestRunWithoutWorkersDoesNotBlameItsOtherTasks(t *testing.T) {
	for workers, wantsBlame := range []bool{false, true} {
		b := newTable(make([]int, workers)...)
		for _, w := range b.workers {
			w.Info.Slots = 2
			b.s.Changed(w)
		}

		b.queue("X 0").Group.Apart = map[string]*Task{}
		second := b.queue("X 1")
		b.act()

		if why := b.s.Why(second, nil); strings.Contains(why, "already has a task") != wantsBlame {
			t.Errorf("with %d workers the task waits because %s", workers, why)
		}
	}
}

func TestPriorityCanChangeBetweenItsExtremes(t *testing.T) {
	for from, to := range map[int]int{-32768: 32767, 32767: -32768, 5: 0} {
		g := Group{Options: &tasks.Options{Priority: from}}
		g.SetPriority(to)

		if got := g.Priority(); got != to {
			t.Errorf("from %d to %d: the priority is %d", from, to, got)
		}
	}
}

// The journal does not say that a worker has given an attempt back, so a restart may find two on one worker.
func TestStaleAttemptDoesNotFreeTheWorkerOfAnotherTask(t *testing.T) {
	restores := map[string]func(s *Scheduler, w *Worker, real, stale *Task){
		"ended first": func(s *Scheduler, w *Worker, real, stale *Task) { s.SetApart(real, w.ID); s.Take(stale, w) },
		"ended last":  func(s *Scheduler, w *Worker, real, stale *Task) { s.Take(stale, w); s.SetApart(real, w.ID) },
		"open first":  func(s *Scheduler, w *Worker, real, stale *Task) { s.Take(real, w); s.Take(stale, w) },
		"open last":   func(s *Scheduler, w *Worker, real, stale *Task) { s.Take(stale, w); s.Take(real, w) },
	}

	for name, restore := range restores {
		b := newTable(2)
		w := b.workers[0]
		real, stale := b.queue("X 0"), b.queue("X 1")
		real.Group.Apart = map[string]*Task{}
		b.s.Release(real)
		b.s.Release(stale)

		restore(b.s, w, real, stale)
		b.s.Release(stale)

		if !stale.Elsewhere(w.ID) {
			t.Errorf("%s: both tasks may run on one worker", name)
		}
	}
}
