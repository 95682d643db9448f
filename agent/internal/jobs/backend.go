package jobs

import (
	"context"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// Backend gives access to the jobs of one agent. It is part of the released server.Backend, so no
// methods can be added to it. Newer methods are in Extensions.
type Backend interface {
	Dropper
	Pager
	Repeater

	Info() api.Info
	APIMembers() []api.Member

	Submit(ctx context.Context, s tasks.Submission) (*master.Run, error)
	SubmitFollowed(ctx context.Context, s tasks.Submission) (*master.Run, *master.Follower, error)
	// APIBatch starts a run to which tasks can be added, and returns it with a follower that
	// receives the results. A detached run has no follower.
	APIBatch(target tasks.Target, options tasks.Options, limit int) (api.Batch, *master.Follower, error)
	DryRun(ctx context.Context, s tasks.Submission) ([]master.Choice, error)
	Task(id tasks.ID) (tasks.Result, error) // may return tasks.ErrUnknown
	Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	// NewestTasks returns the last limit tasks after the given id, whereas Tasks returns the first
	// ones.
	NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	Runs(limit int) []master.Summary
	Overview(run tasks.ID) (master.Summary, []tasks.Result, error)        // may return tasks.ErrUnknown
	FindID(e tasks.Ending) ([]tasks.ID, error)                            // the task and run ids that end in e
	Run(id tasks.ID) (*master.Run, error)                                 // may return tasks.ErrUnknown
	Follow(id tasks.ID) (*master.Follower, error)                         // the events of a run or a task
	Cancel(id tasks.ID, reason tasks.StopReason) (stopped int, err error) // id is a run or a task
	Drop(id tasks.ID) (dropped int, err error)                            // cancels only the run's unstarted tasks

	PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error)
	OpenBlob(hash string) (f io.ReadSeekCloser, size int64, err error)
}

// These interfaces are embedded in Backend.
type (
	// Dropper removes contents as soon as a client no longer needs them.
	Dropper interface {
		DropFiles(id tasks.ID) error // removes the output files of a finished task or run
		DropBlob(hash string)        // undoes one PutBlob
	}
	// Pager lists tasks from the newest to the oldest.
	Pager interface {
		// TasksBefore returns the last tasks before an id.
		TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result
	}
	// Repeater remembers how its runs were submitted, so that they can be retried. See
	// master.Master.Repeat for details.
	Repeater interface {
		Repeat(id tasks.ID) (tasks.Submission, error)
		// Unfinished returns the tasks that a retry of a stored batch should run, each with its
		// index. These are the unsuccessful tasks, or all tasks if the whole job has succeeded.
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
