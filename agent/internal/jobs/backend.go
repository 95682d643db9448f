package jobs

import (
	"context"
	"io"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// Backend has the jobs of one agent. It is a part of the released server.Backend, and cannot grow; see Extensions.
type Backend interface {
	Dropper
	Pager
	Repeater

	Info() schema.Info
	APIMembers() []schema.Member

	Submit(ctx context.Context, s tasks.Submission) (*master.Run, error)
	SubmitFollowed(ctx context.Context, s tasks.Submission) (*master.Run, *master.Follower, error)
	// APIBatch begins a run to which tasks can be added, with a follower that receives the results. Detached runs have
	// none.
	APIBatch(target tasks.Target, options tasks.Options, limit int) (schema.Batch, *master.Follower, error)
	DryRun(ctx context.Context, s tasks.Submission) ([]master.Choice, error)
	Task(id tasks.ID) (tasks.Result, error) // tasks.ErrUnknown
	Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	// NewestTasks returns the last tasks after an id, and Tasks the first ones.
	NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	Runs(limit int) []master.Summary
	Overview(run tasks.ID) (master.Summary, []tasks.Result, error)        // tasks.ErrUnknown
	FindID(e tasks.Ending) ([]tasks.ID, error)                            // ids of tasks and runs that end so
	Run(id tasks.ID) (*master.Run, error)                                 // tasks.ErrUnknown
	Follow(id tasks.ID) (*master.Follower, error)                         // the events of a run or a task
	Cancel(id tasks.ID, reason tasks.StopReason) (stopped int, err error) // a run or a task
	Drop(id tasks.ID) (dropped int, err error)                            // the tasks of a run that have not started

	PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error)
	OpenBlob(hash string) (f io.ReadSeekCloser, size int64, err error)
}

// Parts of Backend.
type (
	// Dropper removes contents as soon as a client no longer needs them.
	Dropper interface {
		DropFiles(id tasks.ID) error // the output files of an ended task
		DropBlob(hash string)        // cancels one PutBlob
	}
	// Pager lists tasks from the newest to the oldest.
	Pager interface {
		// TasksBefore returns the last tasks before an id.
		TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result
	}
	// Repeater keeps the submissions of its runs, see master.Master.Repeat.
	Repeater interface {
		Repeat(id tasks.ID) (tasks.Submission, error)
		// Unfinished is Repeat for a run of scagent map, with the index of each task.
		Unfinished(id tasks.ID) (*master.Repetition, error)
	}
)

// Lister has the methods of Backend that list tasks and runs.
type Lister interface {
	Pager
	Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	Runs(limit int) []master.Summary
}

// Canceller has the methods of Backend that stop tasks.
type Canceller interface {
	Cancel(id tasks.ID, reason tasks.StopReason) (stopped int, err error)
	Drop(id tasks.ID) (dropped int, err error)
}
