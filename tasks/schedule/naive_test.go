package schedule

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/test/harness/suite"
)

// history is a random history of a master with a few workers. After each step, check compares the decisions of the
// Scheduler with rules that look at each pair of a task and a worker.
type history struct {
	s        *Scheduler
	r        *rand.Rand
	now      time.Time
	workers  []*Worker
	tasks    []*Task // that have not ended
	submits  int
	slots    map[*Worker]int // the most that it ever had
	assigned []*Task         // in the last step
	needs    bool            // workers have resources, and tasks need them
	owners   int             // how many submit; 0: tasks have no owner
}

func newHistory(seed uint64, needs bool) *history {
	h := &history{needs: needs, s: New(), r: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), slots: map[*Worker]int{}}
	h.s.Random = h.r
	for i := range 2 + h.r.IntN(5) {
		w := &Worker{ID: fmt.Sprint("id", i)}
		h.s.Add(w)
		h.workers = append(h.workers, w)
		h.update(w)
	}
	return h
}

func (h *history) update(w *Worker) {
	defer func() { h.slots[w] = max(h.slots[w], w.Info.Slots) }()
	info := dispatch.Worker{ID: w.ID, Name: "w" + w.ID[2:], Slots: 1 + h.r.IntN(4), Available: h.r.IntN(8) > 0, Known: true, Kinds: []tasks.Kind{tasks.Command}}
	if h.needs {
		info.Resources = tasks.Resources{tasks.GPU: h.r.Int64N(4), tasks.Memory: (1 + h.r.Int64N(4)) << 30, dispatch.Beside: h.r.Int64N(4)}
	}
	h.s.Update(w, info)
}

// submit queues the tasks of one run.
func (h *history) submit() {
	opt := tasks.DefaultOptions()
	opt.Priority, opt.Slots, opt.Attempts = h.r.IntN(2), 1+h.r.IntN(5)/3, 1+h.r.IntN(3)
	if h.needs {
		opt.Slots = []int{1, 1, 1, 1, 2, tasks.NoSlot, tasks.AllSlots}[h.r.IntN(7)]
		opt.Need = []string{"", "", "gpu=0", "gpu=1", "gpu=1", "gpu=2", "memory=1GiB", "gpu=1,memory=2GiB"}[h.r.IntN(8)]
	}
	if h.owners > 1 {
		opt.Owner = fmt.Sprint("user", h.r.IntN(h.owners))
	}
	sub := tasks.Submission{Target: tasks.Target{N: 1}, Options: opt}
	sub.Task.Kind = tasks.Command
	if h.r.IntN(4) == 0 {
		sub.Target.Except = []string{h.workers[0].Info.Name}
	}
	if h.r.IntN(4) == 0 {
		sub.Target.Where = "free >= 1"
	}
	n, g := 1, &Group{Options: &opt}
	h.submits++
	id := tasks.ID{byte(h.submits >> 8), byte(h.submits)}
	group := tasks.ID{}
	if h.r.IntN(2) == 0 {
		n, group = 1+h.r.IntN(6), id
		if h.r.IntN(3) == 0 {
			g.Apart = map[string]*Task{}
		}
	}
	c, err := h.s.Class(&sub, group)
	if err != nil {
		panic(err)
	}
	program := fmt.Sprint("p", h.r.IntN(2))
	for i := range n {
		t := &Task{ID: id, Group: g, Class: c, Program: &program}
		t.ID[15] = byte(i + 1)
		t.Inputs = uint16((h.submits + i) % 4)
		if h.r.IntN(8) == 0 {
			t.Bound = h.workers[h.r.IntN(len(h.workers))]
		}
		h.s.Enter(c)
		h.tasks = append(h.tasks, t)
		h.s.Queue(t, false)
	}
}

func (h *history) remove(t *Task) {
	h.s.Release(t)
	h.s.Leave(t.Class)
	h.tasks = slices.Delete(h.tasks, slices.Index(h.tasks, t), slices.Index(h.tasks, t)+1)
}

// progress lets something happen to one task.
func (h *history) progress(t *Task) {
	w := t.Worker
	switch {
	case w == nil:
		if h.r.IntN(8) == 0 { // cancelled
			h.remove(t)
		}
	case t.Step == Offered && h.r.IntN(2) == 0:
		t.Step, t.StartedAt = Started, StampOf(h.now)
	case h.r.IntN(4) == 0 && t.Bound == nil:
		o := tasks.Outcome{Code: tasks.Exit, Exit: 1}
		h.s.Count(t, &o, h.now)
		t.Avoid(w.ID, Aversion(1+h.r.IntN(3)))
		h.s.Release(t)
		h.s.Queue(t, true)
	default:
		o := tasks.Outcome{Started: h.now.Add(-time.Duration(1 + h.r.IntN(int(time.Second)))), Finished: h.now}
		t.Class.Observe(&o)
		h.s.Count(t, &o, h.now)
		h.remove(t)
	}
}

func (h *history) step() {
	h.now = h.now.Add(time.Duration(h.r.IntN(int(time.Second))))
	w := h.workers[h.r.IntN(len(h.workers))]
	switch h.r.IntN(12) {
	case 0:
		h.update(w)
	case 1:
		w.Draining = !w.Draining
		h.s.Changed(w)
	case 2:
		w.Linked, w.RTT = true, time.Duration(h.r.IntN(int(time.Second)))
		h.s.Wake(w)
	case 3:
		h.s.Report(w, h.r.IntN(8), h.now)
	case 4:
		w.PausedUntil = h.now.Add(time.Second)
		h.now = w.PausedUntil
		h.s.Wake(w)
	case 5, 6, 7:
		h.submit()
	default:
		for range min(len(h.tasks), 1+h.r.IntN(3)) {
			if len(h.tasks) > 0 {
				h.progress(h.tasks[h.r.IntN(len(h.tasks))])
			}
		}
	}
	for _, w := range h.workers { // pauses have ended, or are over now
		if !w.PausedUntil.After(h.now) {
			h.s.Wake(w)
		}
	}
	h.act()
}

// act carries out the actions.
func (h *history) act() {
	var assigned []*Task
	defer func() { h.assigned = assigned }()
	for a := range h.s.Actions(h.now) {
		switch a.Kind {
		case Assign:
			a.Task.Step = Offered
			assigned = append(assigned, a.Task)
		case Recall:
			for _, t := range a.Tasks {
				if t.Worker == a.Worker && t.Step == Offered {
					h.s.Release(t)
					h.s.Queue(t, true)
				}
			}
			h.s.Returned(a.Worker)
		case Refuse:
			h.remove(a.Task)
		}
	}
}

// matches reports whether w could run t if it were idle.
func (h *history) matches(t *Task, w *Worker) bool {
	excluded := len(t.Class.except) > 0 && t.Class.except[0] == w.Info.Name
	return w.Info.Available && !w.Draining && !excluded && demand(t, w).within(room(w))
}

// amounts are slots, GPUs, memory and places for tasks without a slot.
type amounts [4]int64

func room(w *Worker) amounts {
	r := w.Info.Resources
	return amounts{int64(w.Info.Slots), r[tasks.GPU], r[tasks.Memory], r[dispatch.Beside]}
}

// demand returns what t takes on w.
func demand(t *Task, w *Worker) amounts {
	a := map[string]amounts{"gpu=1": {1: 1}, "gpu=2": {1: 2}, "memory=1GiB": {2: 1 << 30}, "gpu=1,memory=2GiB": {1: 1, 2: 2 << 30}}[t.Group.Options.Need]
	switch slots := t.Group.Options.Slots; slots {
	case tasks.NoSlot:
		a[3] = 1
	case tasks.AllSlots:
		a[0] = int64(w.Info.Slots)
	default:
		a[0] = int64(slots)
	}
	return a
}

// unused returns what the tasks of w leave of its room. An amount is negative if they take more.
func unused(w *Worker) amounts {
	a := room(w)
	for t := range w.Tasks() {
		for i, n := range demand(t, w) {
			a[i] -= n
		}
	}
	return a
}

func (a amounts) within(b amounts) bool {
	for i, n := range a {
		if n > 0 && n > b[i] {
			return false
		}
	}
	return true
}

// shuns reports whether t must not go to w because of what happened there.
func (h *history) shuns(t *Task, w *Worker) bool {
	apart := func(w *Worker) bool { return t.Group.Apart[w.ID] != nil && t.Group.Apart[w.ID] != t }
	limited := func(w *Worker) bool {
		b := h.s.breakers[*t.Program]
		return b != nil && b.workers[w] != nil && b.workers[w].limited
	}
	why := t.avoided[w.ID]
	if why == Refused || apart(w) {
		return true
	}
	if why == 0 && !limited(w) {
		return false
	}
	return slices.ContainsFunc(h.workers, func(o *Worker) bool {
		return h.matches(t, o) && !apart(o) && (why == Unable || !limited(o)) && (t.avoided[o.ID] == 0 || t.avoided[o.ID] < why)
	})
}

// check returns a task that should have a worker and does not, or a worker that has too many tasks.
func (h *history) check() string {
	for _, t := range h.assigned {
		w := t.Worker
		if w == nil {
			continue
		}
		free, k := unused(w), &t.Class.key
		mayWait := !k.once && w.Linked && k.need == "" && k.slots > 0 // at the worker
		for i, n := range demand(t, w) {
			if n > 0 && free[i] < 0 && (i > 0 || !mayWait && !h.hasWaiting(w)) {
				return fmt.Sprintf("task %x went to worker %s, which now has %v left of %v", t.ID, w.ID, free, room(w))
			}
		}
	}
	for _, w := range h.workers {
		n, holders, whole := 0, 0, false
		for t := range w.Tasks() {
			if t.Class.key.once || !w.Linked { // it must not wait at the worker
				n += max(0, t.Class.key.slots)
			}
			if t.Class.key.slots != tasks.NoSlot {
				holders++
			}
			whole = whole || t.Class.key.slots == tasks.AllSlots
		}
		if n > h.slots[w] || whole && holders > 1 {
			return fmt.Sprintf("worker %s has %d slots; %d tasks need %d, or one needs all: %t", w.ID, h.slots[w], holders, n, whole)
		}
	}
	for _, w := range h.workers {
		free := unused(w)
		for _, t := range h.tasks {
			need := demand(t, w)
			if !t.Queued() || t.Bound != nil || w.PausedUntil.After(h.now) || !need.within(free) || !h.matches(t, w) || h.shuns(t, w) {
				continue
			}
			if t.Class.usesFree && w.free() < 1 {
				continue
			}
			saved := slices.ContainsFunc(h.tasks, func(o *Task) bool { // what is free is reserved for a task that needs more
				return o.Queued() && o != t && (o.Bound == w || o.Bound == nil && h.matches(o, w)) && competes(need, demand(o, w), free)
			})
			if !saved {
				return fmt.Sprintf("task %x waits for %v, and worker %s has %v free", t.ID, need, w.ID, free)
			}
		}
	}
	return ""
}

// hasWaiting reports whether w has tasks that may wait there for a slot.
func (h *history) hasWaiting(w *Worker) bool {
	return w.Linked && slices.ContainsFunc(slices.Collect(w.Tasks()), func(t *Task) bool { return !t.Class.key.once && !t.Class.special() })
}

// competes reports whether a task that fits into what is free would delay another that does not. The other has no
// claim to slots while it lacks a resource.
func competes(need, other, free amounts) bool {
	if other.within(free) {
		return false
	}
	for i := 1; i < len(need); i++ {
		if need[i] > 0 && other[i] > 0 && need[i]+other[i] > free[i] {
			return true
		}
	}
	slots := other[0]
	other[0] = 0
	return need[0] > 0 && slots > 0 && other.within(free)
}

// run checks a history after each step, and returns the number of its submissions.
func (h *history) run(t *testing.T, seed uint64) int {
	for i := range 150 {
		h.step()
		if wrong := h.check(); wrong != "" {
			t.Fatalf("seed %d, step %d: %s", seed, i, wrong)
		}
	}
	for len(h.tasks) > 0 {
		h.remove(h.tasks[0])
	}
	h.act()
	if !h.s.Idle() {
		t.Fatalf("seed %d: after all tasks have ended something is left: %+v", seed, h.s)
	}
	return h.submits
}

func TestNoTaskWaitsBesideFreeWorker(t *testing.T) {
	for seed := range uint64(suite.Size(suite.Amount(50, 600), 3000)) {
		newHistory(seed, false).run(t, seed)
	}
}

func TestNeedsAreGivenOnceAndNeverLieIdle(t *testing.T) {
	newHistory(303, true).run(t, 303)     // two workers save their room for one task
	newHistory(13602, true).run(t, 13602) // a worker still saves when another task of the class leaves
	newHistory(26235, true).run(t, 26235) // a task without a slot takes the GPU of the task for which a worker saves
	for seed, n := uint64(0), 0; n < suite.Size(5000, 1_000_000); seed++ {
		n += newHistory(seed, true).run(t, seed)
	}
}
