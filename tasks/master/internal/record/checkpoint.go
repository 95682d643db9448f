package record

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// Checkpoint records the saved copies of a task's checkpoint. Tasks that repeat the task inherit
// them. The record's id is Tasks[0].
type Checkpoint struct {
	Job      tasks.ID   // the job's first run
	Position int        // the task's position in the job, as in tasks.Round
	Tasks    []tasks.ID // the tasks that have used it, newest last
	Place    string     // the directory for its files on the submitter's host

	Copies []CheckpointCopy // the best copy, and the copy that it replaced
	Savers []uint32         // the latest attempts of the newest task that have saved a copy

	// LateWorkers lists the node ids of workers whose attempts were closed without a result. These
	// workers may still send copies.
	LateWorkers []string

	// Resumable is set if a later batch with the same joblog, or a later task with the same Key, may
	// continue from this checkpoint.
	Resumable *Resumable `codec:",omitempty"`

	// Key is the key for tasks.Options.Reuse, if all tasks that used the checkpoint had the same
	// key.
	Key string `codec:",omitempty"`
}

// Resumable says which task may continue from a checkpoint.
type Resumable struct {
	Joblog string // as in tasks.Options.Joblog
	Input  string
	Index  uint32
	Digest string // hash of the command, the variables and the files
}

// CheckpointCopy is the stored form of a tasks.CheckpointCopy. It also records which attempt saved
// the copy, where and when.
type CheckpointCopy struct {
	Blob    string
	Size    int64
	Ran     time.Duration
	SavedAt schedule.Stamp
	Attempt uint32
	Worker  string // the worker's name

	Results *tasks.CheckpointResults `codec:",omitempty"`
}

// Content returns the blob of the copy.
func (c CheckpointCopy) Content() *tasks.Content { return &tasks.Content{Blob: c.Blob, Size: c.Size} }

// EachBlob calls do with the copy's own blob, and with each blob of its results.
func (c CheckpointCopy) EachBlob(do func(*tasks.Content)) {
	do(c.Content())
	for _, blob := range c.Results.Blobs() {
		do(&blob)
	}
}

// Plain converts c to a tasks.CheckpointCopy, which omits where and when it was saved.
func (c CheckpointCopy) Plain() tasks.CheckpointCopy {
	return tasks.CheckpointCopy{Content: *c.Content(), Ran: c.Ran, Results: c.Results}
}
