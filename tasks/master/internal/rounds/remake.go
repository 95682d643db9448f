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
	// maxRemakes is how often a task is repeated for its temporary files.
	maxRemakes = 5
	// remakeWorkerWait is how long a round of bound tasks waits for a worker that the master does not know.
	remakeWorkerWait = 5 * time.Second
)

// ErrCannotRemake is master.ErrCannotRemake.
var ErrCannotRemake error = refusal.Error("temporary files were lost")

// remake asks the holders of some files, and starts a round for those that are lost.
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

// maker is the newest task at a position of a job whose temporary files a caller needs.
type maker struct {
	plannedTask
	holder     string          // the id of its worker
	holderName string          // the name of that worker
	files      []tasks.Content // its version of these files; nil while it is open
}

// makersOf returns a maker for each position at which any round has made one of some blobs.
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

// tempNamesAt returns the names under which the tasks at a position have made wanted blobs, and the newest task there
// that is open or has succeeded.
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

// IsRemake reports whether options are those of a round that makes lost files again.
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

// submit starts the round of a plan whose tasks have succeeded.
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

// submitRun is submit for a job that is not a batch.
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

// submitBatch is submit for a batch.
func (rm *Remaker) submitBatch(ctx context.Context, p *Plan) error {
	rm.host.Sync(p.job.rounds[0].ID)
	s, limit, err := p.Batch()
	if err != nil {
		return err
	}

	setRemakeOptions(&s.Options)
	return rm.host.SubmitCopies(ctx, s, limit, p.Tasks())
}

// setRemakeOptions turns the options of a retry into those of a round that no client attends. All its tasks must run,
// and the conditions of their start were met before.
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
