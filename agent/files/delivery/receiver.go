package delivery

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/delivery/saved"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Source is the agent from which a Receiver downloads files.
type Source interface {
	GetBlob(ctx context.Context, hash string) (io.ReadCloser, error)
	GetFileFrom(ctx context.Context, task tasks.ID, hash string, offset int64) (io.ReadCloser, error)
}

// Config describes a Receiver.
type Config struct {
	Agent   Source
	Purpose decide.Purpose
	// Resumer resumes interrupted downloads. If it is nil, an interruption is an error.
	Resumer *jobstream.Resumer

	Dir string // the output directory
	// DirIsChosen says that the user specified Dir. A project's changes then remove no files, and a
	// stored job's files are all written below Dir.
	DirIsChosen bool
	// AsSubmitted says that the user made that choice when submitting the job. The job has recorded
	// it, so its files go to their recorded paths.
	AsSubmitted bool
	Only        []string // patterns that select the files to write; empty selects all

	// Always also applies the changes of failed tasks, which are stored with the job (see
	// project.KeptChanges).
	Always bool

	// Claims, if not nil, maps the path of each written file to the Claimant of the Receiver that
	// wrote it. Receivers that share the map and have different Claimants don't overwrite each
	// other's results.
	Claims   map[string]tasks.ID
	Claimant tasks.ID

	// Followed is used if Purpose is decide.Following, and Job is used for all other purposes.
	Followed Followed
	Job      Job
}

// Followed describes a job that this command has submitted.
type Followed struct {
	// ID is the ID that messages show for the job. Zero means the ID of its run.
	ID tasks.ID
	// IsElsewhere says that the job's tasks may belong to another agent in the pool.
	IsElsewhere bool
	// EndsWithCommand says that the job won't be available to later commands, such as fetch.
	EndsWithCommand bool
	// IsDetached reports whether the job has been detached, in which case the agent must keep its
	// files. A nil func means false.
	IsDetached func() bool
	// SumOf, if not nil, returns the checksum of a local file. It lets the caller avoid rereading
	// files when a reused result is compared with them.
	SumOf SumOfFile
}

// Receiver writes the files of the tasks of one job. Only one goroutine may use it, but any may call Sync and IsSynced.
// The caller must call Finish or Sync at the end.
type Receiver struct {
	cfg     Config
	ledger  *ledger.Ledger
	layout  *layout // nil until the job is known
	tally   Tally
	counted map[tasks.ID]bool // the tasks included in Tally.Tasks

	hasLargeValue bool       // a return value that the agent stores as a file wasn't written
	keptNote      *note.Note // the note about a failed task's changes; set at most once
	isOthers      bool       // the job belongs to another user

	bin        *saved.Bin // saves the files that -out files replace; created on first use
	repeats    repeats
	currentDir string // the real path of ".", cached by absolute

	swept         map[string]bool // directories already cleared of killed commands' temporary files
	states        []projectState
	asides        map[string]*inplace.Directory // directories outside the project that receive its files, by path
	returnedDirs  map[string]bool               // directories that noteOldFiles has checked
	inputSearches map[string]*inputSearch       // the last search of each uploaded directory, by path
	saidOldFiles  bool
	names         localNames // the local names given to results so far
}

// Tally counts what a Receiver has done.
type Tally struct {
	Written int // files written
	Kept    int // local files that were kept instead of an -out file, for example because they were edited
	Tasks   int // tasks of a stored job whose files were written

	ProjectTasks int
	Earlier      int // ProjectTasks whose changes had already been applied
	Removed      int // files removed

	Made     filetree.NameList // all files that a stored job produced, whether selected or not
	LeftTemp bool              // -out-temp files weren't downloaded, because no pattern was given
}

// New returns a Receiver with the given configuration.
func New(c Config) *Receiver {
	r := &Receiver{
		cfg:           c,
		ledger:        ledger.Open(),
		swept:         map[string]bool{},
		asides:        map[string]*inplace.Directory{},
		returnedDirs:  map[string]bool{},
		inputSearches: map[string]*inputSearch{},
	}

	if _, err := os.Lstat(filepath.Join(c.Dir, projectdir.OwnCacheName)); err == nil { // an earlier command saved files in Dir
		r.ledger.UseProject(c.Dir)
	}
	if c.Job.Submitted != nil {
		r.layout = newLayout(c.Job.Submitted)
	}
	return r
}

// Tally returns the counts so far.
func (r *Receiver) Tally() Tally { return r.tally }

// Receive writes the files of a task. If the download fails, it writes none. An -out file that
// cannot be written does not stop the others: the first such error is returned, and later ones become
// notes. A project's changes are applied only after all of them have been staged.
// If t.Outputs contains a tree, Receive replaces it with the tree's entries.
func (r *Receiver) Receive(ctx context.Context, t *api.TaskStatus, p Plan) (notes []note.Note, err error) {
	needsReceipt := r.needsTaskReceipt(t)

	notes, err = r.deliver(ctx, t, p)
	if err == nil && needsReceipt {
		r.queueTaskReceipt(ctx, t.ID)
	}
	return r.repeats.filter(notes), err
}

func (r *Receiver) deliver(ctx context.Context, t *api.TaskStatus, p Plan) ([]note.Note, error) {
	r.selectChanges(ctx, t, &p)
	if len(t.Outputs) == 0 {
		return nil, nil
	}

	r.cfg.Dir = resolveDetours(r.cfg.Dir)
	notes, err := r.withRoom(t, func() ([]note.Note, error) { return r.deliverOnce(ctx, t, p) })

	isUnexplained := func(n note.Note) bool { return n.Code == note.SavedInDoubt && !notice.ExplainsDoubt(t) }
	return slices.DeleteFunc(notes, isUnexplained), err
}

func (r *Receiver) deliverOnce(ctx context.Context, t *api.TaskStatus, p Plan) ([]note.Note, error) {
	if hasProject(t) && !hasOnlyValue(t) {
		return r.deliverChanges(ctx, t, p)
	}
	return r.deliverOutputs(ctx, t, p)
}

func hasProject(t *api.TaskStatus) bool { return t.Origin != nil && t.Origin.Project != nil }

// idOf returns the ID under which the ledger records t: the ID of the retry that produced the
// result, or else the task's own ID.
func idOf(t *api.TaskStatus) tasks.ID { return cmp.Or(t.Retry, t.ID) }

// WasDelivered reports whether a command of this user has written the files of a task anywhere.
func (r *Receiver) WasDelivered(t *api.TaskStatus) bool { return r.ledger.Delivered(idOf(t)) }

// Sync waits until all files written so far are safely on disk.
func (r *Receiver) Sync() error { return r.ledger.Sync() }

// IsSynced reports whether Sync has nothing to do.
func (r *Receiver) IsSynced() bool { return r.ledger.IsSynced() }

// Finish syncs the files, and returns the notes that concern the job as a whole. A caller that has
// received all results of a stored job passes its summary as received, so that the agent gets a
// receipt. Otherwise received is nil.
func (r *Receiver) Finish(ctx context.Context, received *api.RunSummary) ([]note.Note, error) {
	if err := r.Sync(); err != nil {
		return nil, err
	}

	if received != nil {
		r.sendRunReceipt(ctx, received)
	}
	return slices.Concat(r.repeats.summary(), r.settleChangedMeanwhile(), r.takeKeptNote()), nil
}

// shownID returns the ID by which the user knows the job of t. A job with a single task goes by
// that task's ID.
func (r *Receiver) shownID(t *api.TaskStatus) tasks.ID {
	return cmp.Or(r.cfg.Followed.ID, r.cfg.Job.ID, t.Run)
}

// wants reports whether Config.Only selects the named file. A pattern may match its path, its last
// element or a parent directory.
func (r *Receiver) wants(name string) bool { return filetree.Selection(r.cfg.Only).Has(name) }

func (r *Receiver) countWritten(paths ...string) {
	r.tally.Written += len(paths)
	if r.cfg.Claims == nil {
		return
	}

	for _, path := range paths {
		r.cfg.Claims[path] = r.cfg.Claimant
	}
}

// isClaimed reports whether a Receiver with a different Claimant has written the file at path.
func (r *Receiver) isClaimed(path string) bool {
	claimant, found := r.cfg.Claims[path]
	return found && claimant != r.cfg.Claimant
}
