package inplace

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ConflictError says that changes of a task were not applied, because something would have been lost.
type ConflictError struct{ text string }

func (e *ConflictError) Error() string { return e.text }

// conflict is an error that explains why one change wasn't applied. In a message, its text follows
// the file's name.
type conflict string

func (c conflict) Error() string { return decide.Reason(c).String() }

// maxProblems limits how many problem files are reported individually for one task.
const maxProblems = 10

// delivery applies the changes of one task.
type delivery struct {
	*Directory
	*Changes
	disk     *disk
	stage    string // the stage's name within the directory
	isSynced bool   // each step is synced as it completes (see Changes.needsSyncs)

	formers    map[string]*filetree.Former
	covered    map[string]*filetree.Former // project files that an -in file replaced for the task
	arriving   map[string]bool
	unstorable map[string]bool  // names that this disk rejects
	conflicts  string           // cached by conflictDir
	caches     map[string]bool  // cached by isInCache, for directories
	keptDirs   map[string]bool  // directories that the task removed, but that must stay
	ownWork    map[string]error // cached results of ownWorkIn

	report      Report
	problems    []string
	hasConflict bool     // at least one problem is a conflict rather than an I/O error
	rivalled    []string // the files that another task of the job has changed too
	hasChanged  bool     // a file in the directory has been changed
	unsynced    []string // paths of files that still need a sync
	rights      local.Rights
	placed      local.Placed
	hashed      []Entry     // the placed files whose hashes are known
	hashes      *sums.Index // cached by knownHashes
	decided     note.Decided
	done        ledger.Delivery
}

// AfterStep is called at each point where a kill would leave a different state on disk. Only tests
// change it.
var AfterStep = func() {}

func (d *Directory) newDelivery(root *os.Root, stage string, c *Changes) *delivery {
	v := &delivery{Directory: d, Changes: c, disk: newDisk(root), stage: stage, isSynced: c.needsSyncs()}
	v.done = ledger.Delivery{Task: c.Task, Run: c.Run, SentAt: d.project.SentAt, Project: d.project, IsAlways: c.IsAlways}
	v.formers = map[string]*filetree.Former{}
	v.covered = map[string]*filetree.Former{}
	v.arriving = map[string]bool{}
	v.caches = map[string]bool{}
	v.keptDirs = map[string]bool{}
	v.ownWork = map[string]error{}
	v.unstorable = map[string]bool{}

	for _, f := range c.Formers {
		if v.formers[f.Name] == nil {
			v.formers[f.Name] = f
		} else {
			v.covered[f.Name] = f
		}
	}
	for _, e := range c.Entries {
		v.arriving[e.Name] = true
	}
	return v
}

func (d *Directory) apply(stage string, c *Changes) (Report, error) {
	root, err := os.OpenRoot(d.top)
	if err != nil {
		return Report{}, err
	}
	defer root.Close()

	v := d.newDelivery(root, stage, c)
	isDelivered, outcome := d.Delivered(c.Task, c.IsAlways)
	if !isDelivered {
		err := v.change()
		v.addDecidedNotes()
		if err != nil {
			return v.report, err
		}

		outcome = v.outcome()
		if err := v.record(outcome); err != nil {
			return v.report, fmt.Errorf("can't record the applied changes: %w; note: the next command in this project will finish applying them", err)
		}
	}

	err = v.clearStage()
	return v.report, cmp.Or(err, outcome)
}

func (v *delivery) addDecidedNotes() {
	v.report.Notes = append(v.report.Notes, slices.Concat(v.decided.Notes(v.bin.Dir), v.bin.TakeNotes())...)
}

// change applies as many of the changes as it can. If it returns an error, the delivery stays
// pending.
func (v *delivery) change() error {
	defer v.disk.restoreDirs()
	AfterStep()

	v.disk.changedDirs["."] = true // the stage with its record was just renamed here
	if err := v.sync(); err != nil {
		return err
	}

	removals := v.removals()
	waiting := v.placeAll(v.Entries, freedNames(removals))
	if len(removals) > 0 {
		if err := v.removeAll(removals, len(waiting) > 0); err != nil {
			return err
		}
	}

	v.placeAll(waiting, nil)
	return v.sync()
}

// placeAll moves entries into place. It returns the ones that must wait, because they are blocked
// by a name in freed, which is about to be removed.
func (v *delivery) placeAll(entries []Entry, freed map[string]bool) (waiting []Entry) {
	for _, e := range entries {
		err := v.place(&e)
		AfterStep()

		var blocked *blockedError
		switch {
		case errors.As(err, &blocked) && freed[fold(blocked.name)]:
			waiting = append(waiting, e)
		case err != nil:
			v.addProblem(e.Name, err)
		}
	}
	return waiting
}

func (v *delivery) sync() error {
	if !v.isSynced {
		return nil
	}
	return ledger.SyncBelow(v.durableTop(), v.takeUnsynced())
}

// durableTop returns the topmost directory to sync, or "" to sync all parents. A project's
// directory already exists, but a directory from OpenAside may be new.
func (v *delivery) durableTop() string {
	if v.isAside {
		return ""
	}
	return v.top
}

func (v *delivery) takeUnsynced() []string {
	paths := append(v.disk.takeChangedDirs(), v.unsynced...)
	v.unsynced = nil
	return paths
}

func (v *delivery) addProblem(name string, err error) {
	if errors.Is(err, conflict(decide.OfOtherTask)) || err == conflict(decide.SameAddition) {
		v.rivalled = append(v.rivalled, name)
	}

	if errors.As(err, new(conflict)) || errors.As(err, new(*blockedError)) {
		v.hasConflict = true
	} else {
		v.unstorable[name] = rejectsName(err)
		err = fmt.Errorf("can't be changed: %w", filetree.WithoutTemporary(err))
	}

	text := fmt.Sprintf("%.200q %v", name, err)
	switch err { // not errors.Is, to exclude removals, which wrap it
	case conflict(decide.OfOtherTask):
		text = fmt.Sprintf("tasks wrote different contents to %.200q", name)
	case conflict(decide.SameAddition):
		text = fmt.Sprintf("tasks added the same text at the end of %.200q, and it was added only once", name)
	}
	v.problems = append(v.problems, text)
}

// outcome returns the error for the first problem, and adds notes for further ones.
func (v *delivery) outcome() error {
	if len(v.problems) == 0 {
		return nil
	}

	text := v.problems[0]
	if more := len(v.problems) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
		for _, problem := range v.problems[1:min(len(v.problems), maxProblems)] {
			v.addNote(note.Unwritten, "%s", problem)
		}
	}
	if i := slices.IndexFunc(v.Entries, v.isStaged); i >= 0 {
		text += "; note: " + v.whereVersionsAre(&v.Entries[i])
	}
	if len(v.removals()) > 0 && v.report.Removed == 0 {
		text += "; note: nothing was removed"
	}
	if len(v.rivalled) > 0 {
		text += "; hint: " + note.SameFileHint
	}
	if flags := discardFlags(v.rivalled, v.Entries); flags != "" {
		text += "; hint: if you don't need these changes, submit the job with " + flags
	}

	if v.hasConflict {
		return &ConflictError{printable.Text(text)}
	}
	return errors.New(printable.Text(text))
}

// whereVersionsAre tells the user where to find the local version and the task's version of a file
// that wasn't applied.
func (v *delivery) whereVersionsAre(e *Entry) string {
	kept := v.shown(v.keptName(e))
	switch {
	case slices.Contains(v.rivalled, e.Name):
		return "the first version was kept, and this task's version is in " + kept
	case v.hasConflict && v.disk.has(e.Name):
		return "the local version was kept, and the task's version is in " + kept
	}
	return "the task's version is in " + kept
}

// record adds the delivery to the ledger. If its only problems were I/O errors, it isn't marked as
// complete, so that a later command can try again.
func (v *delivery) record(outcome error) error {
	defer AfterStep()

	mustNotRunAgain := outcome == nil && !v.IsPartial || v.hasChanged && v.isSynced
	if mustNotRunAgain && !v.isAside {
		if err := storeRow(v.Changes, v.report.Written); err != nil {
			return err
		}
	}

	if err := v.syncUnplaced(); err != nil {
		return err
	}

	v.rememberHashes()

	done := v.done
	done.IsWhole = !v.IsPartial && (outcome == nil || v.hasConflict)
	done.Results = v.placed.Results(v.disk.root)
	if n := len(done.Results); n > 0 {
		v.lastArrival = changes.StampOf(done.Results[n-1].FileInfo).LastChange()
	}
	if v.hasConflict {
		done.Conflict = outcome.Error()
	}

	if v.isSynced {
		return v.ledger.RecordNow(done)
	}
	done.Unsynced = v.takeUnsynced()
	done.Top = v.durableTop()
	v.ledger.Record(done)
	return nil
}

func (v *delivery) stagedName(e *Entry) string { return path.Join(v.stage, path.Base(e.Staged)) }

func (v *delivery) isStaged(e Entry) bool { return e.Staged != "" && v.disk.has(v.stagedName(&e)) }

// shown returns the path of name for use in messages, relative to the current directory if
// possible.
func (v *delivery) shown(name string) string {
	file := filepath.Join(v.top, name)
	here, _ := filetree.RealPath(".") // if this fails, so does Rel
	if below, err := filepath.Rel(here, file); err == nil {
		return below
	}
	return file
}
