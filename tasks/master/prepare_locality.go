package master

import (
	"cmp"
	"crypto/sha256"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/hints"
	"github.com/scagent/scagent/tasks/wire"
)

// This file tells the scheduler the inputs of tasks, and notes their holders in Config.Hints.

// maxPlacingFiles is how many of the largest inputs of a task decide where it runs.
const maxPlacingFiles = 8

// placing has the inputs that decide where a task runs.
type placing struct {
	schedule.Files
	lacksJobFiles bool // the files of earlier jobs are not among them yet
	hasHeld       bool // see opaque.AddHeld

	resultsKey hints.Key // stands among the files for the results that a project has; zero without one
}

// describeFiles notes the inputs of t, if their holders matter.
func (t *task) describeFiles(what *tasks.Task) {
	if opaque.HasHeld(what) {
		t.describeHeld()
		return
	}

	files := placingFiles(what)
	if hasJobFiles := len(what.JobInputs) > 0; hasJobFiles || len(files) > 0 {
		t.allocExtra().placing = &placing{Files: schedule.Files{List: files}, lacksJobFiles: hasJobFiles}
	}

	if what.Project == nil || t.run.FromInputs() { // a list needs all workers
		return
	}

	// Even for a small project, a command's worker has the build caches and the path that build files contain.
	if len(files) > 0 || what.Callee == nil {
		extra := t.allocExtra()
		if extra.placing == nil {
			extra.placing = &placing{}
		}
		extra.placing.addResultsOf(what)
	}
}

// describeSiblings follows describeFiles. The label is hashed, so that it cannot stand for a content.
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
	extra.placing.AddSiblings(hints.Key(sum[:]))
}

// addResultsOf prefers the worker with the latest results of a project. No worker has the parts that now contain these.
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
		if c != nil && c.Blob != "" && c.Size >= hints.MinBytes {
			files = append(files, schedule.File{Key: hints.KeyOf(c.Blob), Bytes: c.Size})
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

// filesOf is Scheduler.FilesOf.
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

// addJobFiles adds the files that t takes from earlier jobs. After an error t fails when it is offered.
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

// placeNear sets the files of t, and notes their holders.
func (t *task) placeNear(what *tasks.Task, p *placing) {
	p.List = placingFiles(what)
	for _, in := range what.Inputs {
		if in.Holder != "" {
			t.run.m.cfg.Hints.Note(hints.KeyOf(in.Blob), in.Holder)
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
		// A project belongs to its first worker until another returns files, see noteLatestResults.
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

// noteResultHeld lets the worker cache an output file that has arrived as c, and that it knows by name.
// Outside of projects, the master tracks only copies of at least hints.MinBytes. A project's results of up to 64 KiB in total
// arrive inline, so they are not cached either.
func (f *outputFetch) noteResultHeld(name string, c *tasks.Content) {
	isOfProject := f.kin.family != ""
	isWorthKeeping := c.Size >= hints.MinBytes || isOfProject
	if !isWorthKeeping || f.t.Class.Kind() == tasks.Function { // a function returns only its value
		return
	}

	m := f.w.m
	m.cfg.Hints.Note(hints.KeyOf(c.Blob), f.w.ID)
	if isOfProject {
		m.noteLatestResults(f.kin.family, f.w.ID)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if sharesStore := f.w.ID == m.cfg.Node; !sharesStore && f.w.link != nil {
		f.w.link.SendHashed(name, c.Blob)
	}
}

// askInventory asks w what it holds, once for each start of its agent. So a master also finds the files that came from
// others, such as an earlier leader or temporary agent. All inventories together fit into the table.
func (w *worker) askInventory() {
	if w.link == nil || w.inventoryOf == w.link.Peer().Boot {
		return
	}

	w.inventoryOf = w.link.Peer().Boot
	w.awaitsInventory = true
	w.link.SendAskInventory(hints.MinContents / len(w.m.roster.workers))
}

// Inventory notes the contents that a worker holds, if it was asked for them.
func (m *Master) Inventory(l *wire.Link, keys []hints.Key) {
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
