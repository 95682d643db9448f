package rounds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/idset"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
)

const (
	// maxRemakes is the most times that a task may recreate its temporary files. Failed repetitions
	// don't count.
	maxRemakes = 5
	// remakeWorkerWait is how long a round that recreates files waits for a required worker that
	// the master doesn't know.
	remakeWorkerWait = 5 * time.Second
)

// ErrCannotRemake is returned when temporary files were lost and can't be recreated. Package master
// exports it under the same name.
var ErrCannotRemake error = refusal.Error("temporary files were lost")

// remake asks the workers whether they still have the given blobs, and starts a round to recreate
// any that are lost.
func (rm *Remaker) remake(ctx context.Context, j *Job, blobs []string, awaited int) (Progress, error) {
	makers, err := j.makersOf(blobs)
	if err != nil {
		return Progress{}, err
	}

	remaking := &tasks.Wait{Code: tasks.WaitRemake, Job: j.id}
	if i := slices.IndexFunc(makers, func(t maker) bool { return t.state != tasks.StateDone }); i >= 0 {
		return Progress{Wait: remaking, Round: j.roundOf(makers[i].id)}, nil
	}

	lost, silent := rm.findLost(ctx, makers)
	switch {
	case ctx.Err() != nil:
		return Progress{}, context.Cause(ctx)
	case len(lost) == 0 && silent != "":
		return Progress{Wait: &tasks.Wait{Code: tasks.WaitHolder, Job: j.id, Worker: silent}}, nil
	case len(lost) == 0:
		return Progress{}, nil
	}

	if err := j.checkRemade(lost, awaited); err != nil {
		return Progress{}, err
	}

	plan := &Plan{job: j, tasks: lost, isRound: true}
	err = rm.submit(ctx, plan)
	if err != nil && !errors.Is(err, ErrNothingToRepeat) { // otherwise another caller was faster
		return Progress{}, err
	}
	return Progress{Wait: remaking, Round: len(j.rounds)}, nil
}

// maker is the newest task at a position that produces temporary files which a caller needs.
type maker struct {
	plannedTask
	holder     string          // the id of its worker
	holderName string          // the name of that worker
	files      []tasks.Content // its version of the needed files; nil until the task has ended
}

// makersOf returns a maker for each position at which a task of any round produced one of the
// blobs.
func (j *Job) makersOf(blobs []string) (makers []maker, _ error) {
	wanted := make(map[string]bool, len(blobs))
	for _, hash := range blobs {
		wanted[hash] = true
	}

	for position := range j.positions() {
		names, newest, err := j.tempNamesAt(position, wanted)
		if err != nil {
			return nil, err
		}
		if len(names) == 0 {
			continue
		}

		t := maker{plannedTask: plannedTask{newest.ID, position, newest.State}, holder: newest.WorkerID, holderName: newest.Worker}
		for _, f := range newest.Temp {
			if names[f.Name] && f.Blob != "" {
				t.files = append(t.files, tasks.Content{Blob: f.Blob, Size: f.Size, Holder: t.holder})
			}
		}
		makers = append(makers, t)
	}
	return makers, nil
}

// tempNamesAt returns the file names under which the tasks at a position produced wanted blobs. It
// also returns the newest task at that position that is open or has succeeded.
func (j *Job) tempNamesAt(position int, wanted map[string]bool) (names map[string]bool, newest tasks.Result, err error) {
	names = map[string]bool{}
	for _, id := range j.tasksAt(position) {
		t, err := j.source.Task(id)
		if err != nil {
			return nil, newest, err
		}
		if t.State.Final() && t.State != tasks.StateDone {
			continue
		}

		newest = t
		for _, f := range newest.Temp {
			if wanted[f.Blob] {
				names[f.Name] = true
			}
		}
	}
	return names, newest, nil
}

// IsRemake reports whether o belongs to a round that recreates lost temporary files.
func IsRemake(o *tasks.Options) bool { return o.Round != nil && o.Round.Done > 0 }

// remakesAt returns how often the task at a position has made its files again.
func (j *Job) remakesAt(position int) (n int) {
	for _, r := range j.rounds {
		if i, found := r.numberAt(position); found && IsRemake(r.Options) && !j.isFailedRemake(r.taskID(i)) {
			n++
		}
	}
	return n
}

// submit starts a round that repeats the successful tasks in p, to recreate their files.
func (rm *Remaker) submit(ctx context.Context, p *Plan) (err error) {
	j := p.job
	for _, t := range p.tasks {
		if j.remakesAt(t.position) >= maxRemakes {
			return fmt.Errorf("%w, and job %s has already recreated them %d times; hint: submit it with -out, or give the workers a larger -cache-size",
				ErrCannotRemake, j.id.Short(), maxRemakes)
		}
	}

	if j.rounds[0].FromInputs {
		err = rm.submitBatch(ctx, p)
	} else {
		err = rm.submitRun(ctx, p)
	}

	cannotRun := errors.Is(err, archive.ErrNoSubmission) || errors.Is(err, errStdinNotKept) || errors.Is(err, tasks.ErrNoMatch)
	if cannotRun {
		return fmt.Errorf("%w, and job %s can't be rerun: %v; hint: submit it again", ErrCannotRemake, j.id.Short(), err)
	}
	if err == nil {
		rm.log.Warn("tasks: recreating lost temporary files", "run", j.rounds[0].ID, "tasks", len(p.tasks))
	}
	return err
}

var errStdinNotKept = errors.New("its standard input was not kept")

// submitRun starts the round that recreates files, for a job that isn't a batch.
func (rm *Remaker) submitRun(ctx context.Context, p *Plan) error {
	s, err := p.Submission(nil)
	if err != nil {
		return err
	}
	if s.Task.StdinStream != "" {
		return errStdinNotKept
	}

	setRemakeOptions(&s.Options)
	s.WaitAtMost = remakeWorkerWait
	return rm.host.Submit(ctx, s)
}

// submitBatch starts the round that recreates files, for a batch.
func (rm *Remaker) submitBatch(ctx context.Context, p *Plan) error {
	rm.host.Sync(p.job.rounds[0].ID)
	s, limit, err := p.Batch()
	if err != nil {
		return err
	}

	setRemakeOptions(&s.Options)
	return rm.host.SubmitCopies(ctx, s, limit, p.Tasks())
}

// setRemakeOptions adapts a retry's options for a round that recreates files. No client follows
// this round, all its tasks must run, and their start conditions were already met.
func setRemakeOptions(o *tasks.Options) {
	o.Durable = true
	o.Detached = true
	o.Unmatched = true
	o.WaitWorkers = max(o.WaitWorkers, tasks.DetachedWait)
	o.Round.Schedule = tasks.ID{}

	if o.Pace != nil {
		o.Pace.Halt = tasks.Halt{}
	}

	when := cmp.Or(o.Start, &tasks.Start{})
	if len(when.Files) == 0 {
		o.Start = nil
		return
	}
	givesFiles := idset.Of(when.Files)
	when.AfterAny = slices.DeleteFunc(slices.Clone(when.AfterAny), func(id tasks.ID) bool { return !givesFiles[id] })
}
