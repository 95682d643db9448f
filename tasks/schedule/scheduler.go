package schedule

import (
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/holdings"
)

// Scheduler assigns one master's queued tasks to its workers. It is not safe for concurrent use.
type Scheduler struct {
	Random *rand.Rand // chooses among workers with equal load
	Only   string     // if set, only the worker with this id gets tasks; after changing it, call Wake for every worker

	// FilesOf returns a task's input files or nil, and must return the same value each time. Hints
	// records which workers have those files. Either both fields are set, or both are nil.
	FilesOf func(*Task) *Files
	Hints   *holdings.Table

	cacheDirHosts map[string]string // by cacheDirsOf, the ID of the worker that last got such a task

	now        time.Time // the time passed to the last call of Actions
	actions    []Action  // decisions that Actions hasn't yielded yet
	dueClasses []*Class  // classes whose tasks may be able to get a worker
	dueWorkers []*Worker // workers that may be able to get tasks

	candidates []*Worker // a buffer for placeLone

	workers  []*Worker // indexed by Worker.index; unused entries are nil
	byID     map[string]*Worker
	classes  []*Class
	byKey    map[key]*Class
	latest   *Class              // the last result of Class, because the next submission is often similar
	idle     int                 // how many classes have no tasks
	usesFree bool                // some class had Class.usesFree
	special  bool                // some class had resources or no slots
	turn     uint64              // the highest Group.turn that has got a task
	breakers map[string]*breaker // by program, for programs with recent failures

	shares    map[string]*share // by owner
	ownerTurn uint64            // the highest share.turn

	bars      map[*Group]*bars           // the workers from which each run is barred
	lacks     map[*Group]lacks           // the workers that are missing a run's programs
	succeeded map[*Group]map[string]bool // ids of the workers on which tasks of a run have succeeded

	unixRuns       map[*Group]bool // the runs passed to AvoidWindows
	hasSeenWindows bool

	suspended map[*Group]struct{}  // the runs passed to Suspend
	crowded   map[*Worker]struct{} // workers that have more tasks from all masters than slots
	stalled   map[*Worker]*Task    // workers on which no task starts, with the first task that waits there

	detached map[tasks.ID][]*Task // the copies made by Detach, by task id

	// These count the attempts that are set aside.
	aside       map[asideKey]int
	groupsAside map[*Group]int

	shortOfSpace map[*Worker]struct{} // the workers that have handed tasks back
	handedBack   *Task                // the seat of the last HandedBack, until it is released

	announced announcer

	badStep error // an invalid transition seen by Advance, for Check
}

// New returns a Scheduler without workers.
func New() *Scheduler {
	return &Scheduler{
		Random:    rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		byID:      map[string]*Worker{},
		byKey:     map[key]*Class{},
		shares:    map[string]*share{},
		breakers:  map[string]*breaker{},
		bars:      map[*Group]*bars{},
		lacks:     map[*Group]lacks{},
		succeeded: map[*Group]map[string]bool{},
		suspended: map[*Group]struct{}{},
		crowded:   map[*Worker]struct{}{},
		unixRuns:  map[*Group]bool{},
		stalled:   map[*Worker]*Task{},
		detached:  map[tasks.ID][]*Task{},
		announced: announcer{of: map[*Task]*announcement{}},

		aside:        map[asideKey]int{},
		groupsAside:  map[*Group]int{},
		shortOfSpace: map[*Worker]struct{}{},
	}
}

// ActionKind is what the caller has to do.
type ActionKind uint8

const (
	Assign    ActionKind = iota + 1 // send Task to Worker
	Recall                          // ask Worker to return Tasks, which have not started
	Refuse                          // end Task: it is bound to Worker, which is too small even when idle or can't provide its environment
	Limit                           // show Text, which says why Worker gets fewer tasks of Program, to the followers of the runs of Tasks
	Lift                            // Worker gets all tasks of Program again
	Wait                            // call Wake for Worker after the duration For
	Match                           // Worker has more free slots now, and may match a submission
	Forget                          // Worker is gone, and has no tasks: call Remove unless something else needs it
	GiveUp                          // end Task: only barred workers are left for it, the first of which is Worker
	Announce                        // tell Worker that it will probably get Task, which is queued
	Withdraw                        // tell Worker that the announcement of Task has ended
	AllBarred                       // only barred workers are left for Task, which stays queued; the first is Worker
	KeptHere                        // Task runs on the submitter's host and not on Worker, for the reason Why
)

// Action is something that the Scheduler has decided.
type Action struct {
	Kind    ActionKind
	Worker  *Worker
	Task    *Task
	Tasks   []*Task
	For     time.Duration
	Program string
	Text    string
	Why     KeepReason
}

// Due reports whether Actions has something to decide. Most changes need no decision.
func (s *Scheduler) Due() bool { return len(s.dueWorkers)+len(s.dueClasses)+len(s.actions) > 0 }

// Actions makes the decisions that follow from all changes since the last call, and yields them.
// The body of the loop may modify the Scheduler.
func (s *Scheduler) Actions(now time.Time) iter.Seq[Action] {
	return func(yield func(Action) bool) {
		s.now = now
		s.decide()
		for i := 0; i < len(s.actions); i++ {
			yield(s.actions[i])
			if i == len(s.actions)-1 {
				s.decide()
			}
		}

		clear(s.actions)
		s.actions = s.actions[:0]
	}
}

// decide handles the due workers and classes. Workers come first, because they choose among the tasks of all
// classes.
func (s *Scheduler) decide() {
	for {
		switch {
		case len(s.dueWorkers) > 0:
			w := pop(&s.dueWorkers)
			w.due = false
			s.fill(w)
		case len(s.dueClasses) > 0:
			c := pop(&s.dueClasses)
			c.due = false
			s.place(c)
		default:
			s.announce()
			return
		}
	}
}

// pop removes and returns the last element of a stack that is not empty.
func pop[T any](stack *[]*T) *T {
	last := len(*stack) - 1
	top := (*stack)[last]
	(*stack)[last] = nil
	*stack = (*stack)[:last]
	return top
}

func (s *Scheduler) act(a Action) { s.actions = append(s.actions, a) }

// Wake makes the next Actions look for tasks for w, which may be nil.
func (s *Scheduler) Wake(w *Worker) {
	if w != nil && !w.due {
		w.due = true
		s.dueWorkers = append(s.dueWorkers, w)
	}
}

// wakeClass makes the next Actions look for workers for the tasks of c.
func (s *Scheduler) wakeClass(c *Class) {
	if !c.due {
		c.due = true
		s.dueClasses = append(s.dueClasses, c)
	}
}

// Failing returns how many programs have failed recently.
func (s *Scheduler) Failing() int { return len(s.breakers) }

// Idle reports whether the scheduler has no tasks at all: no class is in use, and no task is queued
// or on a worker.
func (s *Scheduler) Idle() bool {
	busy := func(w *Worker) bool { return w != nil && (w.usedSlots() != 0 || w.tasks.n+w.queue.n > 0) }
	return !slices.ContainsFunc(s.workers, busy) && s.idle == len(s.classes) && len(s.crowded)+len(s.detached)+len(s.announced.of)+s.announced.open == 0
}
