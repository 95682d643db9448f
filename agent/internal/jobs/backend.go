package jobs

import (
	"context"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// Backend gives the service access to the jobs of one agent. A method without a comment works like
// the method of master.Master with the same name. For an unknown id, the error is tasks.ErrUnknown.
type Backend interface {
	Info() api.Info
	APIMembers() []api.Member
	// TokenHosts returns the ids of the workers that have only a worker token, not the full secret.
	TokenHosts(ctx context.Context) map[string]bool

	// Submitting jobs.

	Submit(ctx context.Context, s tasks.Submission) (*master.Run, error)
	SubmitFollowed(ctx context.Context, s tasks.Submission) (*master.Run, *master.Follower, error)
	DryRun(ctx context.Context, s tasks.Submission) ([]master.Choice, error)
	FindReusable(ctx context.Context, s tasks.Submission, promise bool) (*reuse.Miss, error)
	// BeginBatch starts a run to which tasks can be added, and returns it with a follower that
	// receives the results. A detached run has no follower.
	BeginBatch(target tasks.Target, options tasks.Options, limit int) (*master.Batch, *master.Follower, error)
	// AddToBatch completes t as Submit would, and adds it to b. Use it instead of b.AddAt.
	AddToBatch(ctx context.Context, b *master.Batch, index uint32, t *tasks.Task) (tasks.ID, error)

	// Finding jobs, and reading their results.

	Lister
	// View returns lists that contain only the jobs that pass f.
	View(f master.Filter) Lister
	// FindJobs is like master.View.Jobs.
	FindJobs(f master.Filter, states []tasks.State, limit int) []tasks.ID
	Named(name string, owner ownership.Identity) []master.NamedJob
	FindID(e tasks.Ending) ([]tasks.ID, error)
	Task(id tasks.ID) (tasks.Result, error)
	Run(id tasks.ID) (*master.Run, error)
	Overview(run tasks.ID) (master.Summary, []tasks.Result, error)
	Follow(id tasks.ID) (*master.Follower, error)
	AttemptOutput(task tasks.ID, attempt uint32) ([]master.Event, error)

	// Stopping, changing and retrying jobs.

	CancelAs(user string, id tasks.ID, reason tasks.StopReason) (stopped int, err error)
	DropAs(user string, run tasks.ID) (dropped int, err error)
	SilentWorkers(ids []tasks.ID) []string
	ChangeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (changed int, err error)
	Repeat(id tasks.ID) (tasks.Submission, error)
	Unfinished(id tasks.ID) (*master.Repetition, error)

	// Files and disk space.

	PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error)
	OpenBlob(hash string) (f io.ReadSeekCloser, size int64, err error)
	// DropBlob undoes one PutBlob.
	DropBlob(hash string)
	// PackSize returns the size of a snapshot's layer without checking it against its hash, or 0 if
	// the agent lacks it.
	PackSize(hash string) int64
	// OpenTemp opens a temporary file on the worker that holds it. Any error is a *execution.TempError.
	OpenTemp(ctx context.Context, c *tasks.Content) (io.ReadSeekCloser, error)
	// OpenTempTree fetches small temporary files from the worker holder, packed as one tree of
	// blobs.
	OpenTempTree(ctx context.Context, holder string, hashes []string) (io.ReadCloser, error)
	// UnprotectLeftovers lets the worker holder evict a failed task's changes like other cache entries.
	UnprotectLeftovers(ctx context.Context, holder string, set leftover.Set)
	DropFiles(id tasks.ID) error
	FreeKey(id tasks.ID) (run tasks.ID, isFreed bool)
	Removal(run tasks.ID) *tasks.Removal
	Storage() master.Storage
}

// Lister lists the tasks and runs of an agent, or those that pass a filter.
type Lister interface {
	// Tasks returns the first limit tasks after the given id.
	Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	// NewestTasks returns the last limit tasks after the given id.
	NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	// TasksBefore returns the last limit tasks before the given id.
	TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result
	Runs(limit int) []master.Summary
}
