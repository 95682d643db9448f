package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// Submit submits a background job, as `scagent submit -detach` does. When it returns, the job and
// its files are on disk. The Run field of the result is the job's ID, for use with Wait, Fetch and
// the other methods.
//
// A job that can run on any one worker is accepted even if no worker matches yet. An invalid spec
// gives an error that wraps tasks.ErrBadTask, tasks.ErrBadTarget or tasks.ErrBadOptions.
func (j Jobs) Submit(ctx context.Context, spec JobSpec) (api.Submitted, error) {
	return j.submit(ctx, spec, nil, func(ctx context.Context, s *jobSender) (jobs.Answer[api.Submitted], error) {
		req := api.SubmitRequest{Task: api.TaskSpec(s.builder.Task), Target: spec.Target, Options: s.options, Unmatched: true}
		if spec.Options.WaitWorkers == 0 { // don't wait 7 days for workers that the job names or expects
			req.Wait = tasks.DefaultOptions().WaitWorkers
		}
		return j.a.service.Submit(ctx, jobs.Submission{SubmitRequest: req, Provenance: s.provenance()})
	})
}

// SubmitBatch submits one background job with a task for each item, as `scagent map -detach` does.
// Each task runs on one of the workers that spec.Target allows. Unless the job has a Project, Fetch
// writes each task's output files to a directory named after the task's number, counted from 1.
//
// If SubmitBatch returns an error, none of the tasks runs. The error wraps tasks.ErrBadTask if
// items is empty.
func (j Jobs) SubmitBatch(ctx context.Context, spec JobSpec, items []BatchItem) (api.Submitted, error) {
	if len(items) == 0 {
		return api.Submitted{}, fmt.Errorf("%w: the batch has no items", tasks.ErrBadTask)
	}

	return j.submit(ctx, spec, items, func(ctx context.Context, s *jobSender) (jobs.Answer[api.Submitted], error) {
		head := api.BatchRequest{Target: spec.Target, Options: s.options, Command: spec.Options.Command}
		req := jobs.BatchRequest{BatchRequest: head, Provenance: s.provenance()}

		lines, w := io.Pipe()
		written := make(chan error, 1)
		go func() {
			err := s.writeItems(ctx, w, items)
			w.CloseWithError(err)
			written <- err
		}()

		answer, err := j.a.service.SubmitBatch(ctx, req, lines)
		lines.Close()
		if own := <-written; own != nil && !errors.Is(own, io.ErrClosedPipe) {
			err = own
		}
		return answer, err
	})
}

// submit uploads the files and the image of a new job, and then calls send to submit it.
func (j Jobs) submit(ctx context.Context, spec JobSpec, items []BatchItem, send func(context.Context, *jobSender) (jobs.Answer[api.Submitted], error)) (job api.Submitted, err error) {
	if err := cmp.Or(j.a.maySubmit(), spec.check()); err != nil {
		return job, err
	}
	spec.Task.Metadata = j.a.metadata(ctx, spec.Task.Metadata)

	err = j.do(ctx, func(ctx context.Context) error {
		s := &jobSender{jobs: j, filter: spec.filter(), shared: inputsOf(spec.SetupFiles, spec.Files)}
		defer s.close()
		if err := s.prepare(ctx, &spec, items); err != nil {
			return err
		}

		answer, err := send(ctx, s)
		job = answer.Value
		s.filter.ReportUnmatched(j.warn)
		return err
	})
	return job, err
}

// Retry reruns a job's unsuccessful tasks, with the changes in spec. For a schedule, it starts a
// run now. The job keeps its ID, and must be stored by this agent, by the keepers, or by a copy
// or replica of the program. Retry returns an error if no task needs a retry, or if a later job
// with the same key hasn't failed.
func (j Jobs) Retry(ctx context.Context, id tasks.ID, spec RetrySpec) error {
	options, err := sparseOptions(spec.Options)
	if err != nil {
		return err
	}
	req := jobs.Retry{RetryRequest: api.RetryRequest{
		Options:             options,
		Argv:                slices.Clone(spec.Argv),
		Setup:               spec.Setup,
		SetupTimeoutSeconds: spec.SetupTimeout.Seconds(),
		Env:                 maps.Clone(spec.Env),
		SecretEnv:           maps.Clone(spec.SecretEnv),
		On:                  slices.Clone(spec.On),
		Where:               spec.Where,
		Except:              slices.Clone(spec.Except),
		RoundOnly:           true,
	}}

	return j.do(ctx, func(ctx context.Context) error {
		s := &jobSender{jobs: j, shared: inputsOf(spec.SetupFiles, spec.Files)}
		defer s.close()
		if err := s.resend(ctx, id, &spec, &req); err != nil {
			return err
		}

		image, err := s.fetchImage(ctx, spec.Image, tasks.Target{On: spec.On, Where: spec.Where, Except: spec.Except})
		if err != nil {
			return err
		}
		req.Image = api.ImageSpecOf(image)

		round, err := j.a.service.Retry(ctx, id, req)
		if err == nil && round.Value.Duplicate {
			return errKeyOfLaterJob(id, round.Value.Run)
		}
		return err
	})
}
