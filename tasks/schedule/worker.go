package schedule

import (
	"bytes"
	"cmp"
	"iter"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/reserved"
	"github.com/scagent/scagent/tasks/query"
)

// Worker is a worker as the master knows it. The caller embeds it in its own type, and calls Changed after it has
// changed an exported field.
type Worker struct {
	ID       string
	Owner    any // the caller's value that embeds the Worker
	Info     dispatch.Worker
	IsLocal  bool          // it is the master's own node
	Listed   bool          // a member of the pool; false once it left or failed
	Draining bool          // it accepts no new tasks
	Linked   bool          // there is a connection
	RTT      time.Duration // the connection's round-trip time

	Unavailable bool // it has reported on its link that it accepts only forced tasks

	// TokenOnly is true if the worker authenticated its last link with only a worker token.
	// LinkBoot is the boot id of the agent at the other end of that link.
	TokenOnly bool
	LinkBoot  string

	// The owners of its slots and of its resources, from all masters; nil until it has reported them.
	Holders      []Holder
	Reservations reserved.List

	PausedUntil time.Time // it gets no new tasks before this time, at which the caller must call Wake

	index        int             // its index in Scheduler.workers; -1 after Remove
	node         query.Node      // Info in the form that queries use
	tasks        list            // assigned or sent, and not ended, in the order of their assignment
	queue        queue           // the queued tasks that only this worker may run
	slots, whole int             // the slots that its tasks use, and the number of tasks that take all slots
	nested       map[int]taken   // the slots used by nested function calls, by depth
	resources    tasks.Resources // the resources that its tasks use
	others       int             // slots that tasks of other masters use or wait for, as of its last report
	due          bool            // in Scheduler.dueWorkers
	crowded      bool            // in Scheduler.crowded
	ready        bool            // in Class.ready of each class that it matches
	roomByOwner  bool            // the result of needsRoomByOwner; set only during Scheduler.fill
	savesFor     *Task           // the task for which it is reserving slots; read it with savedFor
	floor        float64         // the lower bound for seat.used
	claimant     *Task           // the task that won its turn here and is waiting for slots

	ending   int                // how many of its tasks are at the step Ending
	backlogs map[*Class]backlog // its unsent result files, by class

	space spaceWaits

	announced      int   // queued tasks that are announced to it
	lastWithInputs *Task // the last task with inputs that was announced or assigned to it, until it leaves
	overtaken      bool  // an announced task waited too long for it, so it gets no announcements until its next task

	environments recentIDs // the setups and images that it has prepared
	processes    recentIDs // the interpreter processes in which its calls have succeeded

	waits      *Task // the first task that waited there at its last report
	waitsSince time.Time

	recalledFor  []*Worker // the free workers on whose behalf it was asked to return tasks
	awaitsRecall bool      // it is in another worker's recalledFor
}

// Add registers w with the scheduler. Only its ID and Owner need to be set.
func (s *Scheduler) Add(w *Worker) {
	w.index = slices.Index(s.workers, nil)
	if w.index < 0 {
		w.index = len(s.workers)
		s.workers = append(s.workers, nil)
	}

	s.workers[w.index] = w
	s.byID[w.ID] = w
	w.resources = tasks.Resources{}
	w.backlogs = map[*Class]backlog{}
	s.Changed(w)
}

// Remove removes w, which has no tasks.
func (s *Scheduler) Remove(w *Worker) {
	w.Listed = false
	s.Changed(w)
	s.forgetFailures(w)
	s.clearSeats(w)
	delete(s.shortOfSpace, w)
	s.workers[w.index] = nil
	delete(s.byID, w.ID)
	w.index = -1
}

// Update stores new information about w, and marks it as a member of the pool. It reports whether
// the change may affect which tasks w matches.
func (s *Scheduler) Update(w *Worker, info dispatch.Worker) (changed bool) {
	old := w.Info
	if w.Listed && old.Boot != info.Boot {
		w.Draining = false
		w.processes = nil
		s.forgetFailures(w)
	}

	load := old.Busy
	old.Busy = info.Busy
	old.Others = info.Others
	same := w.Listed && reflect.DeepEqual(old, info)
	w.Info = info
	w.Listed = true
	if !w.Linked {
		s.SetLoad(w, info.Busy)
	}

	if same && (!s.usesFree || info.Busy == load) {
		return false
	}

	if !bytes.Equal(old.Data, info.Data) {
		w.node.Data = query.Decode(info.Data)
	}
	if !bytes.Equal(old.Facts, info.Facts) {
		w.node.Facts = query.Decode(info.Facts)
		s.hasSeenWindows = s.hasSeenWindows || w.hasWindows()
	}

	s.Changed(w)
	return true
}

// Changed re-evaluates which classes w matches, and wakes it. Call it after changing one of w's
// exported fields.
func (s *Scheduler) Changed(w *Worker) {
	w.node = query.Node{
		Name:  w.Info.Name,
		Role:  w.Info.Roles,
		Slots: w.Info.Slots,
		Known: w.Info.Known,
		Data:  w.node.Data,
		Facts: w.node.Facts,
	}
	for _, c := range s.classes {
		s.refit(c, w)
	}
	s.Wake(w)
}

// Tasks ranges over the tasks that w has, in the order of their assignment. The loop may take the current one away.
func (w *Worker) Tasks() iter.Seq[*Task] { return w.tasks.each() }

// Running yields w's tasks that have started, each with the number of slots that it uses.
func (w *Worker) Running() iter.Seq2[*Task, int] {
	return func(yield func(*Task, int) bool) {
		for t := range w.Tasks() {
			if t.Step == Started && !t.isAside() && !yield(t, t.Class.slotsOn(w)) {
				return
			}
		}
	}
}

// Queue ranges over the queued tasks that only w may run. The loop may remove the current one.
func (w *Worker) Queue() iter.Seq[*Task] { return w.queue.each() }

// Len returns the number of tasks assigned to w, and the number of queued tasks that only w may
// run.
func (w *Worker) Len() (assigned, queued int) { return w.tasks.n, w.queue.n }

// Named reports whether list contains w's name or id, or a pattern that matches its name.
func (w *Worker) Named(list []string) bool {
	return slices.ContainsFunc(list, func(name string) bool {
		return name == w.Info.ID || tasks.NameMatches(name, w.Info.Name)
	})
}

// Excluded reports whether a list in Target.Except excludes w.
func (w *Worker) Excluded(except []string) bool {
	return slices.ContainsFunc(except, func(name string) bool {
		return name == w.Info.ID || tasks.NameExcludes(name, w.Info.Name, w.Info.Addresses...)
	})
}

// isUntrusted reports whether w is known to have only a worker token. After a restart it may have
// the full secret, which is unknown until its next link.
func (w *Worker) isUntrusted() bool { return w.TokenOnly && (w.Linked || w.LinkBoot == w.Info.Boot) }

// SortWorkers sorts workers by name.
func SortWorkers(ws []*Worker) {
	slices.SortFunc(ws, func(a, b *Worker) int {
		return cmp.Or(strings.Compare(a.Info.Name, b.Info.Name), strings.Compare(a.ID, b.ID))
	})
}
