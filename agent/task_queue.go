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
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/runner/file"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/worker"
)

// ErrNotMaster is returned by submissions to an agent without the role master.
var ErrNotMaster error = &api.Error{Code: "not_master", Status: http.StatusConflict,
	Message: "this agent doesn't have the master role; hint: restart it with master added to its roles, as in -role worker,master"}

// ErrWorkerToken is returned by submissions to an agent that has only a worker token, or a
// certificate with the same rights.
var ErrWorkerToken = api.ErrWorkerToken

// queue has the tasks that were submitted to an agent, and their files. Its exported methods are methods
// of Agent. Its fields are constant from the start on.
type queue struct {
	*lifetime
	cfg       *Config
	access    *reach.Access
	health    *doctor.Health
	figures   *figures
	master    *master.Master
	service   *jobs.Service  // for jobs wherever they are kept, see withJobs
	owners    *server.Owners // of tasks of other nodes
	contents  *content.Store
	budget    *budget.Budget // of all caches; nil for the member pool
	program   ownProgram
	owner     string           // of the jobs that this process submits
	firstHost string           // see tasks.Options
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

// Submit queues a submission and returns its run, whose results can be ranged over as they
// arrive. Start from tasks.DefaultOptions, because the zero values of the options are not their
// defaults. If too few workers match within Options.WaitWorkers, the error wraps
// tasks.ErrNoMatch and gives the reason.
func (q *queue) Submit(ctx context.Context, s tasks.Submission) (*master.Run, error) {
	if err := refuseLimits(&s.Options); err != nil {
		return nil, err
	}

	run, err := q.submit(ctx, s)
	return run, q.explainTimeout(err)
}

// refuseLimits returns an error if a submission that always stays with this agent has limits. Another agent may count them.
func refuseLimits(o *tasks.Options) error {
	if o.Limits == "" {
		return nil
	}
	return fmt.Errorf("%w: limits apply only to stored jobs; hint: use Func.Enqueue or Jobs.Submit", tasks.ErrBadOptions)
}

// submit is Submit for the job service, which has chosen this agent.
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

// SubmitMany is Submit for up to master.MaxMany submissions. It accepts all or none, and
// takes hardly longer than one Submit.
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

// SubmitFollowed is Submit with a follower, which receives all output of the tasks. The
// caller must read it and close it.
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

// Batch is a run to which tasks can be added. Add adds one, Seal ends the input, Results yields the
// results as tasks end, and Cancel stops the remaining tasks. Results ends after the last result,
// or with its context. See package tasks/master, Batch and Run, for the other methods.
type Batch struct {
	*master.Batch
	q *queue
}

// Add queues a task, and waits until the batch has room for it, see master.Batch.Add.
func (b *Batch) Add(ctx context.Context, t *tasks.Task) (tasks.ID, error) {
	t, needs, done, err := b.prepare(ctx, t)
	if err != nil {
		return tasks.ID{}, err
	}
	defer done()
	return b.Batch.Add(ctx, t, needs...)
}

// AddAt is Add with an index that the caller chooses, see master.Batch.AddAt.
func (b *Batch) AddAt(ctx context.Context, index uint32, t *tasks.Task) (tasks.ID, error) {
	t, needs, done, err := b.prepare(ctx, t)
	if err != nil {
		return tasks.ID{}, err
	}
	defer done()
	return b.Batch.AddAt(ctx, index, t, needs...)
}

// prepare is Agent.prepare for one task of the batch. It copies only the few tasks that it changes.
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

// OpenBatch begins a run of many tasks, each for one of the workers that the target allows. At most
// limit tasks (0: 10,000) may be unfinished or have unread results; further calls of Add wait.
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

// OpenBatchFollowed is OpenBatch with a follower, which receives the results; see SubmitFollowed.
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

// Deprecated: use OpenBatchFollowed.
func (q *queue) APIBatch(target tasks.Target, options tasks.Options, limit int) (api.Batch, *master.Follower, error) {
	return q.OpenBatchFollowed(target, options, limit)
}

// APIBatchOf is for the HTTP API. It returns the handle of a batch that a client has rejoined.
func (q *queue) APIBatchOf(b *master.Batch) api.Batch { return &Batch{Batch: b, q: q} }

// Call runs a task on one worker that the target allows and returns its result, which is
// not kept. If ctx ends, the task is cancelled.
func (q *queue) Call(ctx context.Context, t tasks.Task, target tasks.Target) (res tasks.Result, err error) {
	o := tasks.DefaultOptions()
	err = q.call(ctx, &t, &target, &o, &res)
	return res, err
}

// CallWith is Call with options; start from tasks.DefaultOptions.
func (q *queue) CallWith(ctx context.Context, t tasks.Task, target tasks.Target, o tasks.Options) (res tasks.Result, err error) {
	err = q.call(ctx, &t, &target, &o, &res)
	return res, err
}

// call is CallWith with pointers, because each copy of these large values enlarges the stack of a waiting caller.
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

// borrowSlots lets a task use the slots of the function that submits it, if ctx is that of a function. Without a call of giveBack
// the loan lasts until the function returns, because nothing tells when it waits for a run.
func borrowSlots(ctx context.Context, t *tasks.Task) (giveBack func()) {
	if t.Depth = worker.CallDepth(ctx); t.Depth == 0 {
		return noDone
	}
	return worker.Lend(ctx)
}

// submissions reuses the memory of calls, of which a program can make 100,000 a second.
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

// prepareCall is prepare for the call of a function.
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

// moveArgumentsToBlob replaces the arguments of a function by a blob with args, their encoding.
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

// metadata returns the metadata of a task with that of ctx.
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

// needs returns the interpreter for the file of a task, so that only workers with that
// interpreter get it.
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

// MaxBlobBytes limits the size of one file.
const MaxBlobBytes = content.MaxBytes

// PutBlob stores content that tasks can refer to by its hash. Content that no task uses is
// removed after some minutes.
func (q *queue) PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	return q.contents.Put(ctx, r)
}

// DropBlob undoes one PutBlob, for a caller that uses the content in no further tasks. The content
// is removed when the last task that uses it has ended, unless another PutBlob has stored it too.
func (q *queue) DropBlob(hash string) { q.contents.Withdraw(hash) }

// OpenBlob opens content by its hash.
func (q *queue) OpenBlob(hash string) (io.ReadSeekCloser, int64, error) {
	f, size, err := q.contents.Get(hash)
	if errors.Is(err, blob.ErrDamaged) { // the caller names the file
		return nil, 0, err
	}
	if err != nil {
		return nil, 0, fmt.Errorf("blob %s: %w", hash, err)
	}
	return f, size, nil
}

// PutStream copies r to the standard input of the tasks whose Task.StdinStream is the name. The tasks
// may run already. PutStream returns at the end of r, or when all of these tasks have ended.
func (q *queue) PutStream(ctx context.Context, name string, r io.Reader) error {
	if err := q.maySubmit(); err != nil {
		return err
	}
	return q.contents.Streams.Write(ctx, name, r)
}

// DryRun reports for each worker whether it would get the task, or else the reason.
func (q *queue) DryRun(ctx context.Context, s tasks.Submission) ([]master.Choice, error) {
	done, err := q.prepare(ctx, &s)
	if err != nil {
		return nil, err
	}
	defer done()
	defer q.figures.prepare(ctx, &s.Target)()
	return q.master.DryRun(ctx, s)
}

// APIFindReusable is for the HTTP API, see master.Master.FindReusable.
func (q *queue) APIFindReusable(ctx context.Context, s tasks.Submission, promise bool) (*reuse.Miss, error) {
	done, err := q.prepare(ctx, &s)
	if err != nil {
		return nil, err
	}
	defer done()
	return q.master.FindReusable(ctx, s, promise)
}

// APIReusable is APIFindReusable without the reason for a miss.
func (q *queue) APIReusable(ctx context.Context, s tasks.Submission, promise bool) (bool, error) {
	miss, err := q.APIFindReusable(ctx, s, promise)
	return miss == nil && err == nil, err
}

// lookUp asks the master about a task or run that was submitted here.
func lookUp[T any](q *queue, id tasks.ID, ask func(*master.Master, tasks.ID) (T, error)) (found T, err error) {
	if err := q.running(); err != nil {
		return found, err
	}
	found, err = ask(q.master, id)
	return found, q.idle.Explain(id, err)
}

// Task returns the state of a task that was submitted here.
func (q *queue) Task(id tasks.ID) (tasks.Result, error) {
	return lookUp(q, id, (*master.Master).Task)
}

// Run returns a run that was submitted here.
func (q *queue) Run(id tasks.ID) (*master.Run, error) {
	return lookUp(q, id, (*master.Master).Run)
}

// Follow attaches a follower to a run or a task.
func (q *queue) Follow(id tasks.ID) (*master.Follower, error) {
	return lookUp(q, id, (*master.Master).Follow)
}

// AttemptOutput returns the stored output of one attempt of a task, which may be an earlier one.
func (q *queue) AttemptOutput(id tasks.ID, attempt uint32) ([]master.Event, error) {
	return lookUp(q, id, func(m *master.Master, id tasks.ID) ([]master.Event, error) { return m.AttemptOutput(id, attempt) })
}

// Deprecated: use client.Client.Run, see APIHandler.
func (q *queue) Overview(run tasks.ID) (s master.Summary, failed []tasks.Result, err error) {
	s, err = lookUp(q, run, func(m *master.Master, run tasks.ID) (s master.Summary, err error) {
		s, failed, err = m.Overview(run)
		return s, err
	})
	return s, failed, err
}

// Deprecated: keep the submission and submit it again, or use POST /v1/tasks/{id}/retry of
// APIHandler.
func (q *queue) Repeat(id tasks.ID) (tasks.Submission, error) {
	return lookUp(q, id, (*master.Master).Repeat)
}

// Deprecated: use POST /v1/tasks/{id}/retry of APIHandler.
func (q *queue) Unfinished(id tasks.ID) (*master.Repetition, error) {
	return lookUp(q, id, (*master.Master).Unfinished)
}

// Deprecated: use client.Client.Drop, see APIHandler.
func (q *queue) Drop(run tasks.ID) (int, error) { return lookUp(q, run, (*master.Master).Drop) }

// Deprecated: use client.Client.DropOutputs, see APIHandler.
func (q *queue) DropFiles(id tasks.ID) error {
	_, err := lookUp(q, id, func(m *master.Master, id tasks.ID) (any, error) { return nil, m.DropFiles(id) })
	return err
}

// Deprecated: use client.Client.FindID, see APIHandler.
func (q *queue) FindID(e tasks.Ending) ([]tasks.ID, error) {
	if err := q.running(); err != nil {
		return nil, err
	}
	return q.master.FindID(e)
}

// list returns a list of the master, and nothing unless the agent is up.
func list(q *queue, of func(*master.Master, tasks.ID, []tasks.State, int) []tasks.Result, id tasks.ID, states []tasks.State, limit int) []tasks.Result {
	if q.running() != nil {
		return nil
	}
	return of(q.master, id.OwnedBy(q.contents.Node), states, limit) // a list with jobs of the keepers may end with one of them
}

// Tasks lists tasks that were submitted here, see master.Master.List.
func (q *queue) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return list(q, (*master.Master).List, after, states, limit)
}

// Deprecated: use client.Client.Tasks, see APIHandler.
func (q *queue) NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return list(q, (*master.Master).Newest, after, states, limit)
}

// Deprecated: use GET /v1/tasks?newest=1&before=ID of APIHandler.
func (q *queue) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return list(q, (*master.Master).Before, before, states, limit)
}

// Deprecated: use client.Client.Runs, see APIHandler.
func (q *queue) Runs(limit int) []master.Summary {
	if q.running() != nil {
		return nil
	}
	return q.master.Runs(limit)
}
