package record

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// Checkpoint has the saved copies of a task, which the tasks that repeat it take over. Its id is the first of Tasks.
type Checkpoint struct {
	Job      tasks.ID   // the first run
	Position int        // of the task in the job, see tasks.Round
	Tasks    []tasks.ID // that have used it, the newest last
	Place    string     // see tasks.SavedCheckpoint

	Copies []CheckpointCopy // the best one, and the one that it has replaced
	Savers []uint32         // the latest attempts of the newest task that have saved a copy

	// LateWorkers are the node ids of the workers whose attempts were closed without a result. They may still bring copies.
	LateWorkers []string

	// Resumable is nil unless a later batch with the same joblog may continue from it.
	Resumable *Resumable `codec:",omitempty"`

	// Key is that of tasks.Options.Reuse, if all tasks that have used it had the same.
	Key string `codec:",omitempty"`

	// Untracked has an entry for each older worker whose last attempt has continued from a copy, by its node id.
	Untracked map[string]*UntrackedFiles `codec:",omitempty"`
}

// UntrackedFiles has the fields of tasks.CheckpointResults that an older worker does not know.
type UntrackedFiles struct {
	Lost     tasks.FileNames
	Outdated tasks.FileNames
}

// Resumable says which task may continue from a checkpoint.
type Resumable struct {
	Joblog string // see tasks.Options
	Input  string
	Index  uint32
	Digest string // of the command, the variables and the files
}

// CheckpointCopy is a tasks.CheckpointCopy, with its origin.
type CheckpointCopy struct {
	Blob    string
	Size    int64
	Ran     time.Duration
	SavedAt schedule.Stamp
	Attempt uint32
	Worker  string // name

	Results *tasks.CheckpointResults `codec:",omitempty"`
}

// Content returns the blob of the copy.
func (c CheckpointCopy) Content() *tasks.Content { return &tasks.Content{Blob: c.Blob, Size: c.Size} }

// EachBlob calls do with the blob of the copy, and with those of its results.
func (c CheckpointCopy) EachBlob(do func(*tasks.Content)) {
	do(c.Content())
	for _, part := range c.Results.Parts() {
		do(&part)
	}
}

// Plain returns the copy without its origin.
func (c CheckpointCopy) Plain() tasks.CheckpointCopy {
	return tasks.CheckpointCopy{Content: *c.Content(), Ran: c.Ran, Results: c.Results}
}
