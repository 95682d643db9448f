package agent

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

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

// Call runs t on the worker that the target selects, with the default options, and waits for the
// result. Nothing is stored. If ctx ends first, the task is cancelled, and the error is a
// *tasks.RunError. Use Result.Err to find out whether the task succeeded.
//
// A target with Where selects any one matching worker. If the target asks for several workers, as
// All does, t runs on each of them, and Call returns the first result.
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
	s.Target = target.ForCall()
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

// submissions pools the Submission values of calls, because a program can make 100,000 calls a
// second.
var submissions = sync.Pool{New: func() any { return new(tasks.Submission) }}
