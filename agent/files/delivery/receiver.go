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
	"github.com/scagent/scagent/tasks/store/tree"
)

// Source is the agent from which the files of tasks come.
type Source interface {
	GetBlob(ctx context.Context, hash string) (io.ReadCloser, error)
	GetFileFrom(ctx context.Context, task tasks.ID, hash string, offset int64) (io.ReadCloser, error)
}

// Config describes a Receiver.
type Config struct {
	Agent   Source
	Purpose decide.Purpose
	// Resumer continues a file whose transfer breaks. nil: the break is an error.
	Resumer *jobstream.Resumer

	Dir string // the output directory
	// DirIsChosen: the user has named Dir, so the changes of a project remove nothing.
	DirIsChosen bool
	Only        []string // patterns of the wanted files; none: all

	// Always applies the kept changes of failed tasks, see project.KeptChanges.
	Always bool

	// Claims gets the path of each written file, unless it is nil. Receivers that share it do not replace the results of
	// each other, if they differ in Claimant.
	Claims   map[string]tasks.ID
	Claimant tasks.ID

	// Followed is for decide.Following, and Job for all other purposes.
	Followed Followed
	Job      Job
}

// Followed describes a job that this command has submitted.
type Followed struct {
	// ID is the ID that messages show for the job. Zero means the ID of its run.
	ID tasks.ID
	// IsElsewhere: its tasks may belong to another agent of the pool.
	IsElsewhere bool
	// EndsWithCommand: no later command can reach it.
	EndsWithCommand bool
	// IsDetached reports whether the agent must keep the files by now. nil: it need not.
	IsDetached func() bool
	// SumOf saves the reading of files that a reused result may find in its place. It may be nil.
	SumOf SumOfFile
}

// Receiver writes the files of the tasks of one job. Only one goroutine may use it, but any may call Sync and IsSynced.
// The caller must call Finish or Sync at the end.
type Receiver struct {
	cfg     Config
	ledger  *ledger.Ledger
	layout  *layout // nil until the job is known
	tally   Tally
	counted map[tasks.ID]bool // in Tally.Tasks

	hasLargeValue bool       // the agent treats it as a file, but it is not written
	keptNote      *note.Note // see noteKeptChanges
	isOthers      bool       // the job belongs to another user

	bin        *saved.Bin // for the files of -out; nil until it is needed
	repeats    repeats
	currentDir string // see absolute

	swept        map[string]bool // directories from which sweep has removed the files of killed runs
	states       []projectState
	asides       map[string]*inplace.Directory // by path
	returnedDirs map[string]bool               // see noteOldFiles
	saidOldFiles bool
	names        localNames // of the results so far
}

// Tally counts what a Receiver has done.
type Tally struct {
	Written int // files
	Kept    int // edited files that were not replaced
	Tasks   int // of a stored job, whose files were written

	ProjectTasks int
	Earlier      int // of these, tasks whose changes had arrived before
	Removed      int // files

	Made     tree.NameList // all files of a stored job, also those that no pattern selects
	LeftTemp bool          // files of -out-temp have stayed on their workers, for lack of a pattern
}

// New returns a receiver.
func New(c Config) *Receiver {
	r := &Receiver{
		cfg:          c,
		ledger:       ledger.Open(),
		swept:        map[string]bool{},
		asides:       map[string]*inplace.Directory{},
		returnedDirs: map[string]bool{},
	}

	if _, err := os.Lstat(filepath.Join(c.Dir, projectdir.OwnCacheName)); err == nil { // an earlier command has saved a file there
		r.ledger.UseProject(c.Dir)
	}
	if c.Job.Submitted != nil {
		r.layout = newLayout(c.Job.Submitted)
	}
	return r
}

// Tally returns the counts so far.
func (r *Receiver) Tally() Tally { return r.tally }

// Receive writes the files of a task. If their transfer fails, it writes none. A file that cannot be written does not stop
// the others: the first such error is returned, and later ones are notes. In t.Outputs, a tree is replaced by its files.
func (r *Receiver) Receive(ctx context.Context, t *api.TaskStatus, p Plan) (notes []note.Note, err error) {
	needsReceipt := r.needsTaskReceipt(t)

	notes, err = r.deliver(ctx, t, p)
	if err == nil && needsReceipt {
		r.queueTaskReceipt(ctx, t.ID)
	}
	return r.repeats.filter(notes), err
}

func (r *Receiver) deliver(ctx context.Context, t *api.TaskStatus, p Plan) ([]note.Note, error) {
	p.isAlways = r.selectChanges(ctx, t)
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

// idOf returns the id that a result has in its own round.
func idOf(t *api.TaskStatus) tasks.ID { return cmp.Or(t.Retry, t.ID) }

// WasDelivered reports whether a command of this user has written the files of a task anywhere.
func (r *Receiver) WasDelivered(t *api.TaskStatus) bool { return r.ledger.Delivered(idOf(t)) }

// Sync returns when all files so far are on the disk.
func (r *Receiver) Sync() error { return r.ledger.Sync() }

// IsSynced reports whether Sync has nothing to do.
func (r *Receiver) IsSynced() bool { return r.ledger.IsSynced() }

// Finish syncs the files. If the caller has received all results of a stored run, it passes that run, and the agent
// then gets a receipt.
func (r *Receiver) Finish(ctx context.Context, received *api.RunSummary) ([]note.Note, error) {
	if err := r.Sync(); err != nil {
		return nil, err
	}

	if received != nil {
		r.sendRunReceipt(ctx, received)
	}
	return slices.Concat(r.repeats.summary(), r.noteChangedMeanwhile(), r.takeKeptNote()), nil
}

// wants reports whether a pattern matches the path of a file or its last element.
// shownID returns the ID by which the user knows the job of t. A job with a single task goes by that task's ID.
func (r *Receiver) shownID(t *api.TaskStatus) tasks.ID {
	return cmp.Or(r.cfg.Followed.ID, r.cfg.Job.ID, t.Run)
}

func (r *Receiver) wants(name string) bool { return tree.Selection(r.cfg.Only).Has(name) }

func (r *Receiver) countWritten(paths ...string) {
	r.tally.Written += len(paths)
	if r.cfg.Claims == nil {
		return
	}

	for _, path := range paths {
		r.cfg.Claims[path] = r.cfg.Claimant
	}
}

// isClaimed reports whether another receiver has written a file.
func (r *Receiver) isClaimed(path string) bool {
	claimant, found := r.cfg.Claims[path]
	return found && claimant != r.cfg.Claimant
}
