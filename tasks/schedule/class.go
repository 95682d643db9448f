package schedule

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/store/release"
)

// Class groups the tasks of one owner that have the same requirements, so that the matching workers
// are found once rather than for each task. Other options, such as the priority, may differ within
// a class.
type Class struct {
	// LostMatch is roughly when a worker last stopped matching, as given by the preceding call of
	// Actions. It is zero if none has.
	LostMatch time.Time

	key         key
	share       *share            // the owner's share of the slots
	where       *query.Query      // may be nil
	prefer      *query.Preference // may be nil
	needs       []string          // the required interpreters
	only        []string          // names and ids of the allowed workers; empty allows all
	except      []string
	resources   tasks.Resources // what a task needs besides slots; may be nil
	environment environmentID   // the tasks' setup and image; in a run's own class, taken from the first task
	process     environmentID   // the tasks' processOf; in a run's own class, taken from the first task
	usesFree    bool            // a query uses the number of free slots, which changes from task to task
	usesFigures bool            // a query uses a worker's free slots, free memory or load

	queue      queue         // tasks for any worker that matches
	tasks      int           // the reference count kept by Enter and Leave
	typicalRun time.Duration // exponentially weighted mean run time; 0 until an attempt has ended
	saver      *Worker       // the worker that is reserving slots for the first queued task
	due        bool          // in Scheduler.dueClasses
	removed    bool          // the scheduler has dropped the class

	// fits says by Worker.index how each worker matches.
	fits     []fit
	matching int // how many workers match
	// ready contains every matching worker that can take a task. It may also contain others, which
	// are removed when a task next looks for a worker.
	ready []*Worker

	hasExplainedMounts bool // see explainMounts
	hasUsedMounts      bool // a task has gone to a worker that can mount; see leavesToMounts
}

// fit says how a worker matches a class.
type fit struct {
	now   bool    // it matches
	idle  bool    // it would match if all its slots were free
	ready int32   // 1 + the index in Class.ready, or 0
	score float64 // the result of the preference
}

// key identifies a class.
type key struct {
	group                                 tasks.ID // if set, the class belongs to this one run, whose tasks are served in order
	kind                                  tasks.Kind
	function, where, prefer, interpreters string
	only, except                          string
	owner                                 string
	force                                 bool   // also accepts unavailable workers
	trusted                               bool   // excludes workers that have only a worker token
	secrets                               bool   // likewise, except for the workers in named
	named                                 string // the names in the target, if secrets is set
	once                                  bool   // at-most-once tasks
	usesSlot                              bool
	returnsFiles                          bool // kept apart so that a backlog of files doesn't delay tasks without any
	slots                                 int  // as in tasks.Options
	depth                                 int  // as in tasks.Task
	prefersMounts                         bool // prefers workers that can mount the project at its own path
	keepsToMounts                         bool // uses only such workers, if one matches; see leavesToMounts
	release                               int  // the oldest release that can run the tasks, or 0 for any
	need, ship                            string

	lone       bool   // a command submitted by itself; the next three fields are set only then
	from       string // the submitter's node, if it handed the job to the keepers
	hasProject bool
	usesPath   bool // the command or a file contains the project's path

	cacheDirs string // see cacheDirsOf

	setup       bool          // the tasks have a setup
	platforms   string        // the platforms of the tasks' image; empty without an image
	environment environmentID // 0 in a run's own class, to avoid hashing it for each task
	process     environmentID // also 0 in a run's own class
	callee      calleeKey
}

// maxIdleClasses is how many empty classes are kept in case similar tasks are submitted.
const maxIdleClasses = 16

// keyOf returns the key for a submission. group is as for Scheduler.Class.
func keyOf(sub *tasks.Submission, group tasks.ID) key {
	t := &sub.Target
	k := key{
		group:    group,
		owner:    sub.Options.Owner,
		kind:     sub.Task.Kind,
		where:    t.Where,
		prefer:   t.Prefer,
		force:    t.Force,
		trusted:  t.Trusted || sub.Task.Project != nil || sub.Task.Image.IsSnapshot(),
		callee:   calleeKeyOf(&sub.Task),
		once:     sub.Options.AtMostOnce(),
		slots:    sub.Options.Slots,
		depth:    sub.Task.Depth,
		need:     sub.Options.Need,
		usesSlot: sub.Task.UsesSlot,
	}
	if isBatch := !group.IsZero() && t.N <= 1; !isBatch { // a second class would change the order of a batch
		k.returnsFiles = sub.Task.ReturnsFiles()
	}
	if len(sub.Task.SecretEnv) > 0 && !t.SecretsToAnyHost {
		k.secrets = true
		k.named = strings.Join(dispatch.GivenNames(*t), "\x00")
	}
	if inherited.AreRequired(&sub.Task) {
		k.release = release.Inheritance
	}
	k.prefersMounts = prefersMounts(&sub.Task)
	k.cacheDirs = cacheDirsOf(&sub.Task)
	if isLone(sub, group) {
		k.lone = true
		k.from = sub.Options.From
		k.hasProject = sub.Task.Project != nil
		k.usesPath = k.prefersMounts && project.UsesPath(&sub.Task)
	} else {
		k.keepsToMounts = k.prefersMounts && project.FilesUsePath(&sub.Task)
	}
	k.setup = sub.Task.Setup != nil
	k.platforms = platformsOf(sub.Task.Image)
	if group.IsZero() {
		k.environment = environmentOf(&sub.Task)
		k.process = processOf(sub)
	}

	k.interpreters = strings.Join(sub.Needs, "\x00")
	k.except = strings.Join(t.Except, "\x00")
	if sub.Task.Kind == tasks.Function {
		k.function = sub.Task.Name
		k.ship = sub.Task.Ship
	}
	if t.N > 0 { // otherwise there is a task for each worker that the target names
		k.only = strings.Join(t.On, "\x00")
	}
	return k
}

// Class returns the class for a submission, creating it if necessary. If the run has several tasks
// that aren't bound to particular workers, pass its id as group. Otherwise pass zero. The caller
// must call Enter on the result.
func (s *Scheduler) Class(sub *tasks.Submission, group tasks.ID) (*Class, error) {
	k := keyOf(sub, group)
	if s.latest != nil && s.latest.key == k {
		return s.latest, nil
	}
	if c := s.byKey[k]; c != nil {
		s.latest = c
		return c, nil
	}

	c, err := newClass(k, sub)
	if err != nil {
		return nil, err
	}

	c.share = s.joinShare(k.owner)
	s.usesFree = s.usesFree || c.usesFree
	s.special = s.special || c.resources != nil
	if s.idle >= maxIdleClasses {
		s.removeIdle()
	}
	s.classes = append(s.classes, c)
	s.byKey[k] = c
	s.idle++

	for _, w := range s.workers {
		if w != nil {
			s.refit(c, w)
		}
	}
	return c, nil
}

// newClass returns a class with compiled queries.
func newClass(k key, sub *tasks.Submission) (c *Class, err error) {
	t := &sub.Target
	c = &Class{
		key:       k,
		needs:     sub.Needs,
		resources: dispatch.NeedsOf(k.need, k.slots),
		except:    t.Except,
		usesFree:  strings.Contains(t.Where+t.Prefer, "free"),
	}
	c.usesFigures = NeedOf(t) == QueriesFigures
	c.environment = environmentOf(&sub.Task)
	c.process = processOf(sub)
	if c.HasEnvironment() { // the environment may provide the interpreter
		c.needs = nil
	}
	if k.only != "" {
		c.only = t.On
	}

	if t.Where != "" {
		c.where, err = query.Compile(t.Where)
		if err != nil {
			return nil, fmt.Errorf("%w: where: %w", tasks.ErrBadTarget, err)
		}
	}
	if t.Prefer != "" {
		c.prefer, err = query.CompilePreference(t.Prefer)
		if err != nil {
			return nil, fmt.Errorf("%w: prefer: %w", tasks.ErrBadTarget, err)
		}
	}
	return c, nil
}

// removeIdle removes the classes without tasks.
func (s *Scheduler) removeIdle() {
	s.latest = nil
	s.classes = slices.DeleteFunc(s.classes, func(c *Class) bool {
		if c.tasks == 0 {
			c.removed = true
			delete(s.byKey, c.key)
			s.leaveShare(c.share)
		}
		return c.tasks == 0
	})
	s.idle = 0
}

// Removed reports whether the scheduler has dropped c, which had no tasks. Scheduler.Class then makes a new class.
func (c *Class) Removed() bool { return c.removed }

// Enter adds a reference to c, usually for a task that hasn't ended. A class without references may
// be removed.
func (s *Scheduler) Enter(c *Class) {
	if c.tasks == 0 {
		s.idle--
	}
	c.tasks++
}

// Leave drops a reference that Enter added.
func (s *Scheduler) Leave(c *Class) {
	c.tasks--
	if c.tasks == 0 {
		s.idle++
	}
}

// refit updates how w matches c.
func (s *Scheduler) refit(c *Class, w *Worker) {
	for w.index >= len(c.fits) {
		c.fits = append(c.fits, fit{})
	}

	f := &c.fits[w.index]
	was := *f
	f.now = false
	f.score = 0
	if w.Listed {
		f.now, f.score = c.evaluate(w, w.free())
	}
	f.idle = f.now
	if c.usesFree && w.Listed && !f.now {
		f.idle, _ = c.evaluate(w, w.Info.Slots)
	}

	switch {
	case f.idle && !was.idle:
		c.matching++
	case !f.idle && was.idle:
		c.matching--
		c.LostMatch = s.now
		s.wakeClass(c) // its tasks may now return to workers on which they failed
	}

	if c.usesFree && f.now && !was.now {
		s.act(Action{Kind: Match, Worker: w})
	}

	if f.now {
		c.makeReady(w)
	} else {
		c.unready(w)
	}
}

// evaluate reports whether w would match c if it had the given number of free slots, and returns
// its preference score.
func (c *Class) evaluate(w *Worker, free int) (bool, float64) {
	if c.abilityMismatch(w).Found() || c.sizeMismatch(w).Found() {
		return false, 0
	}

	w.node.Free = free
	if c.where != nil && !c.where.Match(&w.node) {
		return false, 0
	}
	if c.prefer != nil {
		return true, c.prefer.Score(&w.node)
	}
	return true, 0
}

// makeReady adds w to c.ready if it matches.
func (c *Class) makeReady(w *Worker) {
	if f := &c.fits[w.index]; f.now && f.ready == 0 {
		c.ready = append(c.ready, w)
		f.ready = int32(len(c.ready))
	}
}

// unready removes w from c.ready.
func (c *Class) unready(w *Worker) {
	i := c.fits[w.index].ready - 1
	if i < 0 {
		return
	}

	last := len(c.ready) - 1
	c.swapReady(int(i), last)
	c.ready[last] = nil
	c.ready = c.ready[:last]
	c.fits[w.index].ready = 0
	w.ready = false
}

// swapReady exchanges two workers in c.ready.
func (c *Class) swapReady(i, j int) {
	c.ready[i], c.ready[j] = c.ready[j], c.ready[i]
	c.fits[c.ready[i].index].ready = int32(i + 1)
	c.fits[c.ready[j].index].ready = int32(j + 1)
}

// IsShort reports whether c's tasks typically take less than 20 ms, about the time to sync a slow
// disk.
func (c *Class) IsShort() bool { return c.typicalRun > 0 && c.typicalRun < 20*time.Millisecond }

// Observe updates c's typical run time with the run time of one attempt.
func (c *Class) Observe(o *tasks.Outcome) {
	if o.Started.IsZero() {
		return // it never ran
	}

	d := max(1, o.Finished.Sub(o.Started))
	if c.typicalRun == 0 {
		c.typicalRun = d
		return
	}
	c.typicalRun = max(c.typicalRun+(d-c.typicalRun)/8, 1)
}

// Kind returns the kind of the tasks.
func (c *Class) Kind() tasks.Kind { return c.key.kind }

// SharesProcess reports whether c's tasks are functions that run inside the worker's own process,
// and weren't called by another function that is waiting for them.
func (c *Class) SharesProcess() bool {
	return c.key.kind == tasks.Function && c.key.ship == "" && !c.isNested()
}

// Trusted reports whether the tasks exclude workers that have only a worker token, unless NeedsTrustOf
// says otherwise.
func (c *Class) Trusted() bool { return c.key.trusted || c.key.secrets }

// NeedsTrustOf reports whether the tasks exclude w if it has only a worker token. An ID in the target
// doesn't release secrets, because the master itself lists the workers of a retry that way.
func (c *Class) NeedsTrustOf(w *Worker) bool {
	return c.key.trusted || c.key.secrets && !slices.Contains(strings.Split(c.key.named, "\x00"), w.Info.Name)
}

// Matches reports whether w matches c now, or would if it was a member of the pool.
func (c *Class) Matches(w *Worker) bool {
	ok, _ := c.evaluate(w, w.free())
	return ok
}

// Score returns how much the tasks of c prefer w.
func (c *Class) Score(w *Worker) float64 { return c.fits[w.index].score }

// Matched reports whether some worker matches c, even if all its slots are busy. It is always false
// if a query of c uses the number of free slots.
func (c *Class) Matched() bool { return c.matching > 0 && !c.usesFree }

// Matching returns the workers that match c now, in any order.
func (s *Scheduler) Matching(c *Class) []*Worker {
	ws := make([]*Worker, 0, c.matching)
	for _, w := range s.workers {
		if w != nil && c.fits[w.index].now {
			ws = append(ws, w)
		}
	}
	return ws
}

// BindsTasks reports whether a target binds each of its tasks to one particular worker.
func BindsTasks(t tasks.Target) bool { return !t.One() && t.N == 0 }
