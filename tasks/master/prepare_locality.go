package master

import (
	"cmp"
	"crypto/sha256"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/holdings"
	"github.com/scagent/scagent/tasks/wire"
)

// This file lets the scheduler run tasks where their inputs already are. It describes each task's
// inputs, and records in Config.Hints which workers have them.

// maxPlacingFiles is how many of the largest inputs of a task decide where it runs.
const maxPlacingFiles = 8

// placing lists the inputs that influence which worker a task is assigned to.
type placing struct {
	schedule.Files
	lacksJobFiles bool // the files from earlier jobs haven't been added yet
	hasHeld       bool // it uses results of calls that stayed on their workers, see opaque.AddHeld

	resultsKey holdings.Key // the entry in Files for the project's latest results; zero without a project
}

// describeFiles sets t.extra.placing, if it matters which workers already have the inputs of t.
func (t *task) describeFiles(what *tasks.Task) {
	if opaque.HasHeld(what) {
		t.describeHeld()
		return
	}

	files := placingFiles(what)
	if hasJobFiles := len(what.JobInputs) > 0; hasJobFiles || len(files) > 0 {
		t.allocExtra().placing = &placing{Files: schedule.Files{List: files}, lacksJobFiles: hasJobFiles}
	}

	if what.Project == nil || t.run.FromInputs() { // a batch needs all workers, so it prefers none
		return
	}

	// Even for a small project, the worker that last ran a command has its build caches, and the
	// path that its build files refer to.
	if len(files) > 0 || what.Callee == nil {
		extra := t.allocExtra()
		if extra.placing == nil {
			extra.placing = &placing{}
		}
		extra.placing.addResultsOf(what)
	}
}

// describeSiblings makes t prefer the same worker as other tasks with its sibling label
// (opaque.SiblingsOf). Call it after describeFiles. The label is hashed, so that it can't pose as
// the key of a file.
func (t *task) describeSiblings(what *tasks.Task) {
	label := opaque.SiblingsOf(what)
	if label == "" {
		return
	}

	extra := t.allocExtra()
	if extra.placing == nil {
		extra.placing = &placing{}
	}

	sum := sha256.Sum256([]byte(t.run.id.String() + label))
	extra.placing.AddSiblings(holdings.Key(sum[:]))
}

// addResultsOf makes the task prefer the worker with its project's latest results. This needs its
// own key, because no worker has the new parts of the project that contain those results.
func (p *placing) addResultsOf(what *tasks.Task) {
	p.resultsKey = resultsKey(project.Family(what))

	results := schedule.File{Key: p.resultsKey}
	for _, part := range project.AllParts(what) {
		results.Bytes += part.Size
	}
	if what.Callee == nil {
		results.Bytes = max(results.Bytes, schedule.MinSavedBytes)
	}
	p.List = append(p.List, results)
}

// placingFiles returns the largest inputs of a task. It leaves out setups, images and shipped programs, since a worker
// that has prepared them does not need their contents.
func placingFiles(what *tasks.Task) (files []schedule.File) {
	add := func(c *tasks.Content) {
		if c != nil && c.Blob != "" && c.Size >= holdings.MinBytes {
			files = append(files, schedule.File{Key: holdings.KeyOf(c.Blob), Bytes: c.Size})
		}
	}

	add(what.Stdin)
	add(what.Tree)
	for i := range what.Inputs {
		add(&what.Inputs[i].Content)
	}
	if what.Ship == "" {
		add(what.Content)
	}

	if len(files) <= maxPlacingFiles {
		return files
	}
	slices.SortStableFunc(files, func(a, b schedule.File) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return slices.Clone(files[:maxPlacingFiles])
}

// filesOf returns the inputs that influence where a task runs, or nil if there are none. It
// implements Scheduler.FilesOf.
func filesOf(seat *schedule.Task) *schedule.Files {
	t := taskOf(seat)
	if t.extra == nil || t.extra.placing == nil {
		return nil
	}

	p := t.extra.placing
	if p.lacksJobFiles {
		t.addJobFiles(p)
	}
	if len(p.List) == 0 {
		return nil
	}
	return &p.Files
}

// addJobFiles adds the files that t uses from earlier jobs to p. It ignores errors, because t then
// fails when it is offered.
func (t *task) addJobFiles(p *placing) {
	rec := t.run.startRecordLocked()
	if rec == nil || len(rec.Files) == 0 {
		return
	}
	p.lacksJobFiles = false

	what, err := wire.DecodeTask(t.Spec)
	if err != nil {
		return
	}
	if err := jobfiles.AddTo(&what, rec.Files); err != nil {
		return
	}

	t.placeNear(&what, p)
}

// placeNear sets p.List to the largest inputs of what, and records which workers store its
// temporary inputs.
func (t *task) placeNear(what *tasks.Task, p *placing) {
	p.List = placingFiles(what)
	for _, in := range what.Inputs {
		if in.Holder != "" {
			t.run.m.cfg.Hints.Note(holdings.KeyOf(in.Blob), in.Holder)
		}
	}
}

// noteInputsHeld notes that the worker of a has the inputs of its task, if the program has started.
func (a *attempt) noteInputsHeld(o *tasks.Outcome) {
	files := filesOf(&a.t.Task)
	if files == nil || o.Started.IsZero() || o.Fault == tasks.FaultStart {
		return
	}

	m := a.t.run.m
	for _, f := range files.List {
		// A project stays with its first worker until another one returns files, see
		// noteLatestResults.
		isTaken := f.Key == a.t.extra.placing.resultsKey && slices.ContainsFunc(m.cfg.Hints.Holders(f.Key), m.isOtherHostLocked)
		if !isTaken {
			m.cfg.Hints.Note(f.Key, a.worker().ID)
		}
	}
}

// isOtherHostLocked reports whether a node is a member, and not this one.
func (m *Master) isOtherHostLocked(node string) bool {
	w := m.roster.workers[node]
	return w != nil && w.Listed && !w.IsLocal
}

// noteResultHeld records that the worker has an output file that was just downloaded as c, and
// tells the worker its hash so that it can cache the file. name is the worker's name for it.
//
// Outside projects, only files of at least holdings.MinBytes are tracked. A project's results of up to
// 32 KiB in total are sent inline, so they aren't cached either.
func (f *outputFetch) noteResultHeld(name string, c *tasks.Content) {
	isOfProject := f.kin.family != ""
	isWorthKeeping := c.Size >= holdings.MinBytes || isOfProject
	if !isWorthKeeping || f.t.Class.Kind() == tasks.Function { // a function returns only its value
		return
	}

	m := f.w.m
	m.cfg.Hints.Note(holdings.KeyOf(c.Blob), f.w.ID)
	if isOfProject {
		m.noteLatestResults(f.kin.family, f.w.ID)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if sharesStore := f.w.ID == m.cfg.Node; !sharesStore && f.w.link != nil {
		f.w.link.SendHashed(name, c.Blob)
	}
}

// askInventory asks w which contents it has, once per start of its agent. This reveals files that w
// got from other masters, such as an earlier leader or a temporary agent. The answer is limited so
// that all inventories together fit in Config.Hints.
func (w *worker) askInventory() {
	if w.link == nil || w.inventoryOf == w.link.Peer().Boot {
		return
	}

	w.inventoryOf = w.link.Peer().Boot
	w.awaitsInventory = true
	w.link.SendAskInventory(holdings.MinContents / len(w.m.roster.workers))
}

// Inventory notes the contents that a worker holds, if it was asked for them.
func (m *Master) Inventory(l *wire.Link, keys []holdings.Key) {
	m.mu.Lock()
	defer m.mu.Unlock()

	w := m.roster.workers[l.Peer().Node]
	if w == nil || !w.awaitsInventory {
		return
	}

	w.awaitsInventory = false
	for _, k := range keys {
		m.cfg.Hints.Note(k, w.ID)
	}
}
