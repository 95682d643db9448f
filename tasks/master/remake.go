package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
)

// Temporary files (tasks.Task.OutputsTemp) stay on the worker that made them. If they are lost, a round repeats their
// task. This file has the side of the job that made them, and recovery.go that of a run that needs them.

const (
	// maxRemakes is how often a task is repeated for its temporary files.
	maxRemakes = 5
	// remakeWorkerWait is how long a round of bound tasks waits for a worker that the master does not know.
	remakeWorkerWait = 5 * time.Second
)

// ErrCannotRemake is returned for temporary files that are lost for good. It wraps tasks.ErrBadOptions.
var ErrCannotRemake error = refusal("temporary files are lost")

// TempFiles is what a master needs from its agent to replace lost temporary files.
type TempFiles interface {
	// Missing returns the hashes of the files that their holder does not have. An error means that it did not answer.
	Missing(ctx context.Context, files []tasks.Content) ([]string, error)
	// Unsupplied returns why this node has just failed to pass a file on to a worker, or nil. It does not block.
	Unsupplied(c *tasks.Content) *tasks.Cause
	// Remake is Run.Remake for a job of any node.
	Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (Remaking, error)
}

// Remaking is the state of some temporary files.
type Remaking struct {
	// Job is the job or task whose newest results name the files. Files that were made again may have other hashes.
	Job tasks.ID
	// Wait says why the caller must ask again later. It is nil if it can read these results now.
	Wait *tasks.Wait
	// Waits is Wait as a sentence.
	Waits string
	// Round is the number of the first round that the caller has waited for, or 0.
	Round int
}

// Remake checks temporary files that a job has made, and starts a round for the tasks whose files are lost. id is that of
// r, or of one of its tasks. Remake does not wait for the round, and any number of callers share it. awaited is
// the Round of the previous answer to this caller, or 0.
func (r *Run) Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (Remaking, error) {
	j, err := r.wholeJob()
	if err != nil {
		return Remaking{}, err
	}
	if in, n, found := j.find(id); found {
		j.only = in.position(n)
		j.id = j.tasksAt(j.only)[0]
	}

	state, err := j.remakeInTime(ctx, blobs, awaited)
	state.Job = j.id
	state.Waits = wording.Wait(state.Wait)
	state.Round = cmp.Or(awaited, state.Round)
	return state, err
}

// remake asks the holders of some files, and starts a round for those that are lost. It sets only Wait and Round.
func (j *Job) remake(ctx context.Context, blobs []string, awaited int) (Remaking, error) {
	makers, err := j.makersOf(blobs)
	if err != nil {
		return Remaking{}, err
	}

	remaking := &tasks.Wait{Code: tasks.WaitRemake, Job: j.id}
	if i := slices.IndexFunc(makers, func(t maker) bool { return t.state != tasks.StateDone }); i >= 0 {
		return Remaking{Wait: remaking, Round: j.roundOf(makers[i].id)}, nil
	}
	if err := j.checkRemade(makers, awaited); err != nil {
		return Remaking{}, err
	}

	lost, silent := j.m.silentHolders.findLost(ctx, makers)
	switch {
	case ctx.Err() != nil:
		return Remaking{}, context.Cause(ctx)
	case len(lost) == 0 && silent != "":
		return Remaking{Wait: &tasks.Wait{Code: tasks.WaitHolder, Job: j.id, Worker: silent}}, nil
	case len(lost) == 0:
		return Remaking{}, nil
	}

	plan := &retryPlan{job: j, tasks: lost, isRound: true}
	err = plan.submitRemake(ctx)
	if err != nil && !errors.Is(err, ErrNothingToRepeat) { // otherwise another caller was faster
		return Remaking{}, err
	}
	return Remaking{Wait: remaking, Round: len(j.rounds)}, nil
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
		t, err := j.m.Task(id)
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

// isRemake reports whether options are those of a round that makes lost files again.
func isRemake(o *tasks.Options) bool { return o.Round != nil && o.Round.Done > 0 }

// remakesAt returns how often the task at a position has made its files again.
func (j *Job) remakesAt(position int) (n int) {
	for _, r := range j.rounds {
		if i, found := r.numberAt(position); found && isRemake(r.Options) && !j.isFailedRemake(r.taskID(i)) {
			n++
		}
	}
	return n
}

// submitRemake starts the round of a plan whose tasks have succeeded.
func (p *retryPlan) submitRemake(ctx context.Context) (err error) {
	j := p.job
	for _, t := range p.tasks {
		if j.remakesAt(t.position) >= maxRemakes {
			return fmt.Errorf("%w, and %s has made them again %d times already; submit it with -out, or give the workers a larger -cache-size",
				ErrCannotRemake, j.id.Short(), maxRemakes)
		}
	}

	switch first := j.First(); {
	case !first.durable:
		err = ErrNoSubmission
	case first.batch != nil:
		err = p.remakeBatch(ctx)
	default:
		err = p.remakeRun(ctx)
	}

	cannotRun := errors.Is(err, ErrNoSubmission) || errors.Is(err, errStdinNotKept) || errors.Is(err, tasks.ErrNoMatch)
	if cannotRun {
		return fmt.Errorf("%w, and %s cannot run again: %v; submit it again", ErrCannotRemake, j.id.Short(), err)
	}
	if err == nil {
		j.m.cfg.log().Warn("tasks: temporary files are lost, and are made again", "run", j.First().id, "tasks", len(p.tasks))
	}
	return err
}

var errStdinNotKept = errors.New("its standard input was not kept")

// remakeRun is submitRemake for a job that is not a batch.
func (p *retryPlan) remakeRun(ctx context.Context) error {
	s, err := p.submission(nil)
	if err != nil {
		return err
	}
	if s.Task.StdinStream != "" {
		return errStdinNotKept
	}

	setRemakeOptions(&s.Options)
	s.WaitAtMost = remakeWorkerWait
	_, err = p.job.m.Submit(ctx, s)
	return err
}

// remakeBatch is submitRemake for a batch.
func (p *retryPlan) remakeBatch(ctx context.Context) error {
	m := p.job.m
	m.syncBlocks(p.job.First())

	again, err := p.repetition()
	if err != nil {
		return err
	}
	setRemakeOptions(&again.Options)

	b, err := m.OpenBatch(again.Target, again.Options, again.Limit)
	if err != nil {
		return err
	}
	for _, t := range p.tasks {
		if err := b.addCopy(ctx, t.id, Changes{}); err != nil {
			b.Cancel(tasks.StopCancel)
			return err
		}
	}
	return b.Commit()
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
	givesFiles := setOf(when.Files)
	when.AfterAny = slices.DeleteFunc(slices.Clone(when.AfterAny), func(id tasks.ID) bool { return !givesFiles[id] })
}
