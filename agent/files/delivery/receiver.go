package delivery

import (
	"cmp"
	"context"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/ownership"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Source is the agent from which the files of tasks come.
type Source interface {
	GetBlob(ctx context.Context, hash string) (io.ReadCloser, error)
	GetFileFrom(ctx context.Context, task tasks.ID, hash string, offset int64) (io.ReadCloser, error)
}

// ResultWriter writes the files of tasks on this host, for all commands and for the Go API.
//
// It first receives all files of a task into temporary directories, each on the disk of the file's destination
// (receive.go). Then it renames them (commit.go). destination.go has the rule for symbolic links.
type ResultWriter struct {
	Client Source
	Dir    string // the output directory
	// DirIsChosen: the user has named Dir, so the changes of a project remove nothing.
	DirIsChosen bool

	// Elsewhere: the tasks may belong to another agent of the pool.
	Elsewhere bool
	// Resumer continues a file whose transfer breaks. nil: the break is an error.
	Resumer *jobstream.Resumer
	// AcceptsPresent: a file that the agent has removed counts as received if its place here has the same bytes.
	AcceptsPresent bool
	// KeepsNewer: a result replaces no file that is newer than itself.
	KeepsNewer bool
	// Owner is the user for whose jobs WriteResult sets Plan.Own; zero: nobody.
	Owner ownership.Identity
	// ProjectOwner is Owner for the jobs with a project alone.
	ProjectOwner ownership.Identity

	// From is the node that has handed the job to the keepers.
	From string

	// SumOf saves the reading of files that a reused result may find in its place. It may be nil.
	SumOf SumOfFile

	// JoblogRow returns Plan.JoblogRow for WriteResult. It may be nil.
	JoblogRow func(*api.StreamEvent) string

	// NeedsSync gets each file or directory that must be synced, with its parents, to make the results durable. It may be nil.
	NeedsSync func(path string)

	// ValueFile is the path for the value of a call that has travelled as a file. Empty: it is not written.
	ValueFile string

	Only    []string // patterns of the wanted files; none: all
	Moved   int      // number of files that were written
	Kept    int      // number of edited files that were not replaced
	Project ProjectTally

	// Written gets the path of each written file, unless it is nil. The paths in Taken belong to results of other jobs.
	Written, Taken map[string]bool

	swept        map[string]bool // directories from which sweep has removed the files of killed runs
	states       []projectState
	asides       map[string]*inplace.Directory // by path
	returnedDirs map[string]bool               // see noteOldFiles
	saidOldFiles bool
	names        localNames // of the results so far
}

// Plan says where the files of one task belong.
type Plan struct {
	Places []Place
	// Sub is the directory for files without a place: absolute, or relative to the output directory.
	Sub string

	// Outputs and Always are the patterns of -out and -out-always, and Sent has the sources of the inputs. The default of
	// each is what the result says.
	Outputs, Always []string
	Sent            *tasks.Sent

	// Own says that this user has submitted the job. Files from a trusted worker then follow all links of the user.
	Own bool
	// Confined says that other files follow no link out of the output directory, even if a pattern names it.
	Confined bool

	// JoblogRow is for a task whose project has a Joblog, see inplace.DeliveredRows.
	JoblogRow string

	isTemp bool // the files are those of -out-temp
}

// Place is the path of a result in the work directory, and its path here.
type Place struct{ Name, Here string }

// Write writes the files of a task. If their transfer fails, it writes none. A file that cannot be written does not stop
// the others: the first such error is returned, and later ones are notes. In t.Outputs, a tree is replaced by its files.
//
// The notes also say what the worker has left out, which edited files have stayed, which results have another name on
// this system, and where the results of a failed task are.
func (w *ResultWriter) Write(ctx context.Context, t *api.TaskStatus, p Plan) (notes []string, err error) {
	if len(t.Outputs) == 0 {
		return nil, nil
	}

	w.Dir = resolveDetours(w.Dir)
	if t.Origin != nil && t.Origin.Project != nil && !p.isTemp && !hasOnlyValue(t) {
		return w.writeProject(ctx, t, p)
	}
	if w.ValueFile != "" {
		p.Places = append(slices.Clip(p.Places), Place{Name: opaque.ResultName, Here: w.ValueFile})
	}

	d := newDelivery(w, t, p)
	defer d.finish()

	if err := d.receive(ctx); err != nil {
		return nil, err
	}
	d.noteOldFiles()
	d.commit()
	return d.report()
}

// delivery is the writing of one task's files.
type delivery struct {
	w    *ResultWriter
	task *api.TaskStatus
	plan Plan

	naming   tasks.Origin // has the patterns that decide the names of a failed task's files
	patterns []string     // of which a name must match one; none: they are not known
	guard    *editGuard
	paths    *pathFinder

	files  []*arrival // in the order in which they have arrived
	byName map[string]*arrival
	stages map[string]string // temporary directories, by the directory that contains them

	committed bool // the transfer is complete
	notes     []string
	failures  []error
	reported  map[string]bool // the texts of failures
	unfit     NoRoomError
	partial   string // the last path that got the suffix of a failed task
}

// arrival is a file, directory or link of a task.
type arrival struct {
	tree.Entry
	to        destination
	isPartial bool   // it gets the suffix of a failed task
	isWanted  bool   // it is selected, and nothing has failed for it
	staged    string // its temporary path, once its content is complete
}

func newDelivery(w *ResultWriter, t *api.TaskStatus, p Plan) *delivery {
	stored := t.Origin.Unescaped()
	d := &delivery{
		w:        w,
		task:     t,
		plan:     p,
		naming:   stored,
		patterns: slices.Concat(p.Outputs, p.Always, stored.Outputs, stored.OutputsAlways),
		guard:    newEditGuard(t, cmp.Or(p.Sent, stored.Sent)),
		paths:    newPathFinder(w.Dir),
		byName:   map[string]*arrival{},
		stages:   map[string]string{},
		reported: map[string]bool{},
	}

	if p.Outputs != nil {
		d.naming.Outputs = p.Outputs
	}
	if p.Always != nil {
		d.naming.OutputsAlways = p.Always
	}
	return d
}

// fail leaves a file out.
func (d *delivery) fail(f *arrival, err error) {
	if !f.isWanted {
		return
	}
	f.isWanted = false

	if isUnfit := d.unfit.add(f.Name, err); isUnfit {
		return
	}
	if !d.reported[err.Error()] { // all files below a directory have its error
		d.reported[err.Error()] = true
		d.failures = append(d.failures, writeError{err})
	}
}

// writeError is an error whose text may have names from a worker.
type writeError struct{ error }

func (e writeError) Error() string { return "write " + printable.Text(e.error.Error()) }
func (e writeError) Unwrap() error { return e.error }

// report returns the results of Write.
func (d *delivery) report() (notes []string, err error) {
	notes = slices.Concat(d.w.names.takeNotes(), d.paths.notes, d.notes)
	if len(d.unfit.names) > 0 {
		err = &d.unfit
	}

	for _, failure := range d.failures {
		if err == nil {
			err = failure
		} else {
			notes = append(notes, failure.Error())
		}
	}

	if d.partial != "" {
		notes = append(notes, failedNote(d.partial))
	}
	return notes, err
}

// wants reports whether a pattern matches the path of a file or its last element.
func (w *ResultWriter) wants(name string) bool { return tree.Selection(w.Only).Has(name) }

// noteUnsynced passes a result to NeedsSync. A symbolic link is durable with its directory, and its target is not a result.
func (w *ResultWriter) noteUnsynced(path string, mode fs.FileMode) {
	if w.NeedsSync == nil {
		return
	}

	if mode.Type() == fs.ModeSymlink {
		path = filepath.Dir(path)
	}
	w.NeedsSync(path)
}
