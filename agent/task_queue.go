package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/runner/file"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/worker"
)

// ErrNotMaster is returned when tasks are submitted to an agent whose Config.Roles lacks the master
// role.
var ErrNotMaster error = &api.Error{Code: "not_master", Status: http.StatusConflict,
	Message: "this agent doesn't have the master role; hint: restart it with master added to its roles, as in -role worker,master"}

// ErrWorkerToken is returned when tasks are submitted to an agent that may only run them, because
// it has a worker token instead of the secret, or a certificate with the same rights.
var ErrWorkerToken = api.ErrWorkerToken

// queue manages the tasks that were submitted to an agent, and their files. Agent embeds it, so its
// exported methods are part of Agent's API. Its fields are constant once Start has returned.
type queue struct {
	*lifetime
	cfg       *Config
	access    *reach.Access
	health    *doctor.Health
	figures   *figures
	master    *master.Master
	service   *jobs.Service  // reaches jobs wherever they are stored; use it through withJobs
	owners    *server.Owners // forwards requests about jobs that other nodes store
	contents  *content.Store
	budget    *budget.Budget // the disk budget of all caches; nil in the keepers' pool member
	program   ownProgram
	owner     string           // USER@HOST for the jobs that this process submits
	firstHost string           // the value for tasks.Options.FirstHost
	idle      state.IdleQueues // queues in the state directory that this agent does not run
}

// maySubmit returns an error if the agent is not up, or must not submit tasks.
func (q *queue) maySubmit() error {
	if err := q.running(); err != nil {
		return err
	}
	return cmp.Or(q.checkMaster(), q.health.CheckState())
}

// checkMaster returns an error if the roles or the credentials of the agent forbid it to submit tasks.
func (q *queue) checkMaster() error {
	if !q.cfg.has(membership.RoleMaster) && q.access.Submits() {
		return ErrNotMaster
	}
	return q.access.CheckSubmit()
}

// Submit queues s on this agent, and returns its Run, which the command line calls a job. Range
// over Run.Results to get the results as the tasks end. Set s.Options from tasks.DefaultOptions,
// because zero options are not the defaults.
//
// If too few workers match within Options.WaitWorkers, the error wraps tasks.ErrNoMatch and gives
// the reason. ctx limits only that wait. An invalid submission gives an error that wraps
// tasks.ErrBadTask, tasks.ErrBadTarget or tasks.ErrBadOptions. If Options.Key is in use, Submit
// returns the earlier job, and an error that wraps tasks.ErrDuplicate.
func (q *queue) Submit(ctx context.Context, s tasks.Submission) (*master.Run, error) {
	if err := refuseLimits(&s.Options); err != nil {
		return nil, err
	}

	run, err := q.submit(ctx, s)
	return run, q.explainTimeout(err)
}

// refuseLimits returns an error if o has shared limits. It is for submissions that are never handed
// to another agent, whereas the keepers or another copy of the program may be the ones that enforce
// the limits.
func refuseLimits(o *tasks.Options) error {
	if o.Limits == "" {
		return nil
	}
	return fmt.Errorf("%w: limits apply only to stored jobs; hint: use Func.Enqueue or Jobs.Submit", tasks.ErrBadOptions)
}

// submit is like Submit, but accepts Options.Limits. The job service calls it once it has chosen
// this agent to store the job.
func (q *queue) submit(ctx context.Context, s tasks.Submission) (*master.Run, error) {
	done, err := q.prepare(ctx, &s)
	if err != nil {
		return nil, err
	}
	defer done()

	borrowSlots(ctx, &s.Task)
	defer q.figures.prepare(ctx, &s.Target)()
	return q.master.Submit(ctx, s)
}

// SubmitMany is like Submit, but takes up to 10,000 submissions (master.MaxMany). It accepts either
// all of them or none, and takes hardly longer than one Submit. None of them may set Options.Key.
func (q *queue) SubmitMany(ctx context.Context, ss []tasks.Submission) ([]*master.Run, error) {
	if err := q.maySubmit(); err != nil {
		return nil, err
	}

	ss = slices.Clone(ss)
	for i := range ss {
		if err := refuseLimits(&ss[i].Options); err != nil {
			return nil, fmt.Errorf("submission %d: %w", i, err)
		}

		done, err := q.prepare(ctx, &ss[i])
		if err != nil {
			return nil, fmt.Errorf("submission %d: %w", i, err)
		}
		defer done()

		borrowSlots(ctx, &ss[i].Task)
		defer q.figures.prepare(ctx, &ss[i].Target)()
	}

	return q.master.SubmitMany(ctx, ss)
}

// SubmitFollowed is like Submit, but also returns a Follower that streams all output of the tasks.
// The caller must read from the Follower and close it.
func (q *queue) SubmitFollowed(ctx context.Context, s tasks.Submission) (*master.Run, *master.Follower, error) {
	if err := refuseLimits(&s.Options); err != nil {
		return nil, nil, err
	}
	return q.submitFollowed(ctx, s)
}

func (q *queue) submitFollowed(ctx context.Context, s tasks.Submission) (*master.Run, *master.Follower, error) {
	done, err := q.prepare(ctx, &s)
	if err != nil {
		return nil, nil, err
	}
	defer done()

	borrowSlots(ctx, &s.Task)
	defer q.figures.prepare(ctx, &s.Target)()
	return q.master.SubmitFollowed(ctx, s)
}

// Batch is a job to which tasks can be added while it runs. Create one with Agent.OpenBatch.
//
// Call Add for each task and then Seal, and range over Results in another goroutine. Results yields
// the results as the tasks end, and stops after the last one or when its context ends. Cancel stops
// the remaining tasks. For the other methods, see Batch and Run in package tasks/master.
type Batch struct {
	*master.Batch
	q *queue
}

// Add queues a task and returns its ID. If the batch is at its limit (see Agent.OpenBatch), Add
// first waits for a free place, or until ctx ends. It also fails if the task is invalid, if no
// worker matches (tasks.ErrNoMatch), if too many tasks are queued (tasks.ErrFull), or after Seal
// (tasks.ErrSealed).
func (b *Batch) Add(ctx context.Context, t *tasks.Task) (tasks.ID, error) {
	t, needs, done, err := b.prepare(ctx, t)
	if err != nil {
		return tasks.ID{}, err
	}
	defer done()
	return b.Batch.Add(ctx, t, needs...)
}

// AddAt is like Add, but lets the caller choose the task's index, which appears in Result.Index.
// Add numbers the tasks from 0.
func (b *Batch) AddAt(ctx context.Context, index uint32, t *tasks.Task) (tasks.ID, error) {
	t, needs, done, err := b.prepare(ctx, t)
	if err != nil {
		return tasks.ID{}, err
	}
	defer done()
	return b.Batch.AddAt(ctx, index, t, needs...)
}

// prepare completes one task of the batch, as queue.prepare does for a submission. It copies t only
// if it has to change it, which is rare.
func (b *Batch) prepare(ctx context.Context, t *tasks.Task) (ready *tasks.Task, needs []string, done func(), err error) {
	needsNoCopy := len(t.Packed) <= tasks.MaxValueBytes && t.Ship == "" && b.q.cfg.Propagate == nil && tasks.Metadata(ctx) == nil
	if needsNoCopy && worker.CallDepth(ctx) == 0 {
		needs, err = b.q.needs(t)
		return t, needs, noDone, err
	}

	s := tasks.Submission{Task: *t}
	done, err = b.q.prepare(ctx, &s)
	borrowSlots(ctx, &s.Task)
	return &s.Task, s.Needs, done, err
}

// OpenBatch starts a job to which many tasks can be added. Each task runs on one of the workers
// that the target allows. Set options from tasks.DefaultOptions; invalid ones give an error that
// wraps tasks.ErrBadOptions. The batch exists only in memory, unless options.Durable is set.
//
// Batch.Add waits while limit tasks are unfinished or have unread results. A limit of 0 means
// 10,000. A batch that is both Durable and Detached differs: Add doesn't wait for earlier tasks,
// limit is how many tasks may run at once, and 0 means 1,000,000.
func (q *queue) OpenBatch(target tasks.Target, options tasks.Options, limit int) (*Batch, error) {
	if err := cmp.Or(q.maySubmit(), refuseLimits(&options)); err != nil {
		return nil, err
	}

	q.setOwner(&options)
	defer q.figures.prepare(q.ctx, &target)()
	b, err := q.master.OpenBatch(target, options, limit)
	if err != nil {
		return nil, err
	}
	return &Batch{b, q}, nil
}

// OpenBatchFollowed is like OpenBatch, but also returns a Follower that receives the results. The
// caller must read from the Follower and close it.
func (q *queue) OpenBatchFollowed(target tasks.Target, options tasks.Options, limit int) (*Batch, *master.Follower, error) {
	if err := refuseLimits(&options); err != nil {
		return nil, nil, err
	}
	return q.openBatchFollowed(target, options, limit)
}

func (q *queue) openBatchFollowed(target tasks.Target, options tasks.Options, limit int) (*Batch, *master.Follower, error) {
	if err := q.maySubmit(); err != nil {
		return nil, nil, err
	}

	q.setOwner(&options)
	defer q.figures.prepare(q.ctx, &target)()
	b, f, err := q.master.OpenBatchFollowed(target, options, limit)
	if err != nil {
		return nil, nil, err
	}
	return &Batch{b, q}, f, nil
}

// Call runs t on the worker that the target selects, with the default options, and waits for the
// result. Nothing is stored. If ctx ends first, the task is cancelled, and the error is a
// *tasks.RunError. Use Result.Err to find out whether the task succeeded.
//
// The target should select a single worker, so set Target.N to 1 with Where. Otherwise t runs on
// all selected workers, and Call returns the first result.
//
// To call a Go function, tasks.Func.Call is more convenient.
func (q *queue) Call(ctx context.Context, t tasks.Task, target tasks.Target) (res tasks.Result, err error) {
	o := tasks.DefaultOptions()
	err = q.call(ctx, &t, &target, &o, &res)
	return res, err
}

// CallWith is like Call, but takes options. Set them from tasks.DefaultOptions, because zero
// options are not the defaults.
func (q *queue) CallWith(ctx context.Context, t tasks.Task, target tasks.Target, o tasks.Options) (res tasks.Result, err error) {
	err = q.call(ctx, &t, &target, &o, &res)
	return res, err
}

// call implements Call and CallWith. It takes pointers, because each copy of these large values
// would enlarge the stack of a waiting caller.
func (q *queue) call(ctx context.Context, t *tasks.Task, target *tasks.Target, o *tasks.Options, res *tasks.Result) error {
	if err := refuseLimits(o); err != nil {
		return err
	}

	s := submissions.Get().(*tasks.Submission)
	defer func() {
		*s = tasks.Submission{} // the master keeps no reference to it after the call
		submissions.Put(s)
	}()

	s.Task = *t
	s.Target = *target
	s.Options = *o
	done, err := q.prepare(ctx, s)
	switch {
	case err == nil:
		defer done()
		defer q.figures.prepare(ctx, &s.Target)()
	case ctx.Err() == nil: // otherwise the master returns the cause of ctx without sending
		return err
	}

	defer borrowSlots(ctx, &s.Task)()
	*res, err = q.master.Call(ctx, s)
	return err
}

// borrowSlots lets t use the slots of the running function that submits it, if ctx belongs to such
// a function. The loan ends when giveBack is called, or else when that function returns. Callers
// that return a Run don't call giveBack, because they can't tell when the function waits for it.
func borrowSlots(ctx context.Context, t *tasks.Task) (giveBack func()) {
	if t.Depth = worker.CallDepth(ctx); t.Depth == 0 {
		return noDone
	}
	return worker.Lend(ctx)
}

// submissions pools the Submission values of calls, because a program can make 100,000 calls a
// second.
var submissions = sync.Pool{New: func() any { return new(tasks.Submission) }}

func noDone() {}

// prepare completes a submission: it adds metadata, a shipped program and the interpreter of a file, and moves large
// arguments of a function to the blob store, from which workers fetch them. The caller calls done
// after the submission was accepted or rejected.
func (q *queue) prepare(ctx context.Context, s *tasks.Submission) (done func(), err error) {
	if err := q.maySubmit(); err != nil {
		return nil, err
	}

	q.setOwner(&s.Options)
	s.Task.Metadata = q.metadata(ctx, s.Task.Metadata)
	if s.Task.Kind == tasks.Function {
		return q.prepareCall(ctx, &s.Task)
	}

	needs, err := q.needs(&s.Task)
	if len(needs) > 0 {
		s.Needs = append(slices.Clone(s.Needs), needs...)
	}
	return noDone, err
}

// prepareCall completes a task that calls a Go function. It attaches the program if the call is
// shipped, and moves large arguments to the blob store.
func (q *queue) prepareCall(ctx context.Context, t *tasks.Task) (done func(), err error) {
	if err := q.program.attach(ctx, q.contents.Blobs, t); err != nil {
		return nil, err
	}

	t.FileValue = true
	switch {
	case len(t.Packed) > tasks.MaxValueBytes:
		return q.moveArgumentsToBlob(ctx, t, t.Packed)
	case len(t.Args) == 1 && len(t.Args[0]) >= tasks.MaxValueBytes:
		t.ArgInBlob = true
		return q.moveArgumentsToBlob(ctx, t, t.Args[0])
	}
	return noDone, nil
}

// moveArgumentsToBlob stores args, the encoded arguments of t, as a blob, and makes t refer to that
// blob instead. done releases the blob.
func (q *queue) moveArgumentsToBlob(ctx context.Context, t *tasks.Task, args []byte) (done func(), err error) {
	if n := len(args); n > tasks.MaxLargeValueBytes {
		return nil, fmt.Errorf("%w: the arguments of %s are too large (%d bytes, the limit is %d)", tasks.ErrBadTask, t.Name, n, tasks.MaxLargeValueBytes)
	}

	hash, size, err := q.PutBlob(ctx, bytes.NewReader(args))
	if err != nil {
		return nil, err
	}

	t.Packed = nil
	t.Args = nil
	t.Content = &tasks.Content{Blob: hash, Size: size}
	return func() { q.DropBlob(hash) }, nil
}

// metadata merges the metadata of ctx, the entries from Config.Propagate and the task's own
// metadata, where later ones take precedence.
func (q *queue) metadata(ctx context.Context, own map[string]string) map[string]string {
	inherited := tasks.Metadata(ctx)
	if inherited == nil && q.cfg.Propagate == nil {
		return own
	}

	all := map[string]string{}
	maps.Copy(all, inherited)
	if q.cfg.Propagate != nil {
		q.cfg.Propagate(ctx, all)
	}
	maps.Copy(all, own)
	return all
}

// needs returns the interpreter that a file task requires, if any, so that only workers with that
// interpreter get the task.
func (q *queue) needs(t *tasks.Task) ([]string, error) {
	if t.Kind != tasks.File || t.Content == nil {
		return nil, nil
	}

	head := t.Content.Inline
	if t.Content.Blob != "" {
		f, _, err := q.contents.Blobs.Get(t.Content.Blob)
		if err != nil {
			return nil, fmt.Errorf("%w: content %s: %w", tasks.ErrBadTask, t.Content.Blob, err)
		}
		defer f.Close()
		if head, err = io.ReadAll(io.LimitReader(f, file.HeadBytes)); err != nil {
			return nil, err
		}
	}

	if name, ok := file.Interpreter(t.Name, head, t.Interpreter); ok {
		return []string{name}, nil
	}
	return nil, nil
}

// MaxBlobBytes is the maximum size of one uploaded file, 1 TiB.
const MaxBlobBytes = content.MaxBytes

// PutBlob stores the data from r as a blob, and returns the hash by which tasks can refer to it
// (see tasks.Content). A blob that no task uses is removed after 10 minutes. The size limit is
// MaxBlobBytes. Call PutBlob only after Start.
func (q *queue) PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	return q.contents.Put(ctx, r)
}

// DropBlob undoes one PutBlob. Call it when no further tasks will use the blob. The blob is removed
// once the last task that uses it has ended, unless it is kept for a retry or another PutBlob has
// stored it too.
func (q *queue) DropBlob(hash string) { q.contents.Withdraw(hash) }

// OpenBlob opens the blob with the given hash, and also returns its size. The caller must close it.
// OpenBlob returns an error if this agent doesn't have the blob, or if the blob is damaged.
func (q *queue) OpenBlob(hash string) (io.ReadSeekCloser, int64, error) {
	f, size, err := q.contents.Get(hash)
	if errors.Is(err, blob.ErrDamaged) { // the caller adds the file's name to this error
		return nil, 0, err
	}
	if err != nil {
		return nil, 0, fmt.Errorf("blob %s: %w", hash, err)
	}
	return f, size, nil
}

// PutStream copies r to the standard input of the tasks whose Task.StdinStream equals name. The
// tasks may already be running. PutStream returns at the end of r, or when all of these tasks have
// ended.
func (q *queue) PutStream(ctx context.Context, name string, r io.Reader) error {
	if err := q.maySubmit(); err != nil {
		return err
	}
	return q.contents.Streams.Write(ctx, name, r)
}

// DryRun reports for each worker whether it could get the task, and if not, why. It submits
// nothing. If Submit would fail, DryRun returns that error too.
func (q *queue) DryRun(ctx context.Context, s tasks.Submission) ([]master.Choice, error) {
	done, err := q.prepare(ctx, &s)
	if err != nil {
		return nil, err
	}
	defer done()
	defer q.figures.prepare(ctx, &s.Target)()
	return q.master.DryRun(ctx, s)
}

// lookUp asks the master about a task or run that was submitted here.
func lookUp[T any](q *queue, id tasks.ID, ask func(*master.Master, tasks.ID) (T, error)) (found T, err error) {
	if err := q.running(); err != nil {
		return found, err
	}
	found, err = ask(q.master, id)
	return found, q.idle.Explain(id, err)
}

// Task returns the current state of a task that was submitted to this agent, including its result
// if it has ended. The error wraps tasks.ErrUnknown if there is no such task.
func (q *queue) Task(id tasks.ID) (tasks.Result, error) {
	return lookUp(q, id, (*master.Master).Task)
}

// Run returns a job that was submitted to this agent. The error wraps tasks.ErrUnknown if there is
// no such job.
func (q *queue) Run(id tasks.ID) (*master.Run, error) {
	return lookUp(q, id, (*master.Master).Run)
}

// Follow returns a Follower that streams the output and results of a job or task that was submitted
// to this agent. The caller must read from it and close it. The error wraps tasks.ErrUnknown for an
// unknown ID.
func (q *queue) Follow(id tasks.ID) (*master.Follower, error) {
	return lookUp(q, id, (*master.Master).Follow)
}

// AttemptOutput returns the stored output of one attempt of a task that was submitted to this
// agent. Attempts are numbered from 1. The error wraps tasks.ErrUnknown for an unknown task, and
// master.ErrNoAttempt for an unknown attempt.
func (q *queue) AttemptOutput(id tasks.ID, attempt uint32) ([]master.Event, error) {
	return lookUp(q, id, func(m *master.Master, id tasks.ID) ([]master.Event, error) { return m.AttemptOutput(id, attempt) })
}

// list calls one of the master's list methods. It returns nil unless the agent is running.
func list(q *queue, of func(*master.Master, tasks.ID, []tasks.State, int) []tasks.Result, id tasks.ID, states []tasks.State, limit int) []tasks.Result {
	if q.running() != nil {
		return nil
	}
	return of(q.master, id.OwnedBy(q.contents.Node), states, limit) // id may be from the keepers, if the previous page ended with their job
}

// Tasks lists up to limit tasks that were submitted to this agent, in order of submission. The list
// starts after the given ID, or at the beginning if that is zero. If states isn't empty, only tasks
// in those states are listed. The results lack output, values and files; use Task for those.
func (q *queue) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return list(q, (*master.Master).List, after, states, limit)
}
