package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/idset"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// When a worker can't get a temporary file from an earlier job, a recovery blocks the task. The
// recovery asks that job to recreate its lost files (temp_remake.go), takes the job's files again,
// and requeues the task.
//
// None of this state is stored in the journal. After a restart, the task misses the file again, and
// finds the round that was already started.

// maxMisses limits how many times in a row a task waits for the same file. It is reached if the
// worker with the file answers the master, but not the other workers.
const maxMisses = 10

// recoveries is the state of a run whose tasks have missed temporary files. Master.mu guards it.
type recoveries struct {
	open   map[tasks.ID]*recovery // by the job that made the files
	failed map[tasks.ID]error     // why the files of a job are lost for good
	misses map[tasks.ID]miss      // by task
}

// miss counts how often in a row a task has missed one file.
type miss struct {
	job   tasks.ID // the job that created the file
	file  heldBlob
	count int
}

// heldBlob is a temporary file on a worker.
type heldBlob struct{ blob, holder string }

// recovery replaces the lost temporary files that a run took from one job. It blocks the tasks that
// need them.
type recovery struct {
	st     *start   // constant
	job    tasks.ID // constant
	holder string   // constant: the worker that failed to supply a file
	blobs  []string // constant: the temporary files of the job that open tasks need

	why     *tasks.Wait    // guarded by Master.mu
	blocked map[*task]bool // guarded by Master.mu

	// Only the goroutine of the recovery uses these.
	round  int      // see Remaking.Round
	newest tasks.ID // see Remaking.Job
}

func (rc *recovery) add(t *task)              { rc.blocked[t] = true }
func (rc *recovery) remove(t *task)           { delete(rc.blocked, t) }
func (rc *recovery) reason(*task) *tasks.Wait { return rc.why }

// recoveriesLocked returns the recoveries of r, or nil if none of its tasks has missed a temporary
// file.
func (r *Run) recoveriesLocked() *recoveries {
	if r.startRecordLocked() == nil {
		return nil
	}
	return r.extra.start.recoveries
}

// missesTemp reports whether an attempt could not start for lack of a temporary file.
func missesTemp(o *tasks.Outcome) bool {
	isMissing := o.Cause.Is(tasks.CauseTempLost) || o.Cause.Is(tasks.CauseTempUnreachable)
	return isMissing && o.Fault == tasks.FaultStart
}

// awaitTemp makes the task of a wait until the missing temporary file in o is available again. This
// counts neither as an attempt nor as a retry. It returns false if waiting can't help.
func (a *attempt) awaitTemp(o *tasks.Outcome) bool {
	t := a.t
	m := t.run.m
	if t.Stop != 0 || t.run.startRecordLocked() == nil || m.cfg.TempFiles == nil {
		return false
	}

	st := t.run.extra.start
	if st.recoveries == nil {
		st.recoveries = &recoveries{
			open:   map[tasks.ID]*recovery{},
			failed: map[tasks.ID]error{},
			misses: map[tasks.ID]miss{},
		}
	}

	job, file := t.findTempInput(o.Cause.Blob)
	misses := st.recoveries.countMiss(t, job, file)
	if misses > maxMisses {
		return false
	}
	if misses > 1 {
		a.preferOtherWorker()
	}

	a.dropPreparation()
	a.finish(life.Verdict{Reason: life.MissingFile, Outcome: o, Uncounted: true, Next: life.Stay})

	switch {
	case t.open != nil: // another attempt may have the file, but its worker may be silent for good
		if _, needsFurther := t.furtherIn(); needsFurther && !job.IsZero() {
			st.beginRecoveriesLocked(file.holder)
		}
		t.requeue()
	case job.IsZero(): // the file was replaced after the offer, or a restarted worker forgot which file it was
		t.requeue()
	case st.recoveries.failed[job] != nil:
		t.failForTemp(st.recoveries.failed[job])
	default:
		if st.recoveries.open[job] == nil {
			st.beginRecoveriesLocked(file.holder)
		}
		t.block(st.recoveries.open[job])
	}
	return true
}

// countMiss records that t has missed file, and returns how many times in a row that has happened.
func (rs *recoveries) countMiss(t *task, job tasks.ID, file heldBlob) int {
	last := rs.misses[t.ID]
	if last.file != file {
		last = miss{job: job, file: file}
	}

	last.count++
	rs.misses[t.ID] = last
	return last.count
}

// preferOtherWorker makes the task avoid the worker of a, unless no other worker is left.
func (a *attempt) preferOtherWorker() {
	t := a.t
	sched := t.run.m.sched
	if t.Bound != nil {
		return
	}

	a.avoidWorker(schedule.Failed)
	if !sched.HasWorker(&t.Task, schedule.Failed, nil) {
		sched.Forgive(&t.Task, schedule.Failed)
	}
}

// tempInputs yields the temporary files that t uses, each with the job that created it.
// t.run.extra.start must be set.
func (t *task) tempInputs(yield func(tasks.ID, heldBlob) bool) {
	what, err := wire.DecodeTask(t.Spec)
	if err != nil { // the task fails when it is offered
		return
	}

	for job, f := range jobfiles.Selected(what.JobInputs, t.run.extra.start.Files) {
		if f.Holder != "" && !yield(job, heldBlob{f.Blob, f.Holder}) {
			return
		}
	}
}

// findTempInput returns the temporary input of t with the given hash, and the job that created it.
// The job is zero if t has no such input.
func (t *task) findTempInput(hash string) (tasks.ID, heldBlob) {
	for job, file := range t.tempInputs {
		if file.blob == hash {
			return job, file
		}
	}
	return tasks.ID{}, heldBlob{}
}

// beginRecoveriesLocked starts a recovery for each job that stored files on holder which open tasks
// need. Files are usually lost together, so this avoids recreating them one after the other.
func (st *start) beginRecoveriesLocked(holder string) {
	needed := map[tasks.ID]map[string]bool{}
	affected := idset.Set{}
	for _, t := range st.run.tasksLocked() {
		if t.hasEnded() {
			continue
		}

		for job, file := range t.tempInputs {
			if needed[job] == nil {
				needed[job] = map[string]bool{}
			}
			needed[job][file.blob] = true
			if file.holder == holder {
				affected[job] = true
			}
		}
	}

	rs := st.recoveries
	for job := range affected {
		if rs.open[job] != nil || rs.failed[job] != nil {
			continue
		}

		rc := &recovery{st: st, job: job, holder: holder, blobs: slices.Collect(maps.Keys(needed[job]))}
		rc.why = rounds.CheckingWait(job)
		rc.blocked = map[*task]bool{}
		rs.open[job] = rc
		if !st.run.m.closed {
			st.run.m.wg.Go(rc.run)
		}
	}
}

// blockingRecovery returns a running recovery for a worker from which t needs a file, or nil.
// Starting t would only waste a slot until it missed the file too.
func (t *task) blockingRecovery() *recovery {
	rs := t.run.recoveriesLocked()
	if rs == nil || len(rs.open) == 0 {
		return nil
	}

	for job, file := range t.tempInputs {
		if rc := rs.open[job]; rc != nil && rc.holder == file.holder {
			return rc
		}
	}
	return nil
}

// awaitsRecovery reports whether the file that t has missed last is being replaced.
func (t *task) awaitsRecovery() bool {
	rs := t.run.recoveriesLocked()
	return rs != nil && rs.open[rs.misses[t.ID].job] != nil
}

// failForTemp ends t, because a file that it needs is lost for good.
func (t *task) failForTemp(why error) {
	t.end(tasks.StateFailed, &tasks.Outcome{
		Code:  tasks.BadInput,
		Fault: tasks.FaultStart,
		Text:  why.Error(),
		Cause: &tasks.Cause{Code: tasks.CauseTempLost},
	})
}

// run is the goroutine of a recovery. At its end it queues the blocked tasks. After an error, those that surely need a
// lost file fail at once. The others fail if they miss a file of the job again.
func (rc *recovery) run() {
	m, rs := rc.st.run.m, rc.st.recoveries

	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	m.protectTemp(ctx, rc.job) // the first files of a long round must last until its end

	err := rc.replaceFiles(ctx)
	isPartlyRemade := err != nil && rc.round > 0 && rc.takeFiles(ctx, rc.newest) == nil

	m.mu.Lock()
	defer m.scheduleAndUnlock()

	if m.closed {
		return
	}

	delete(rs.open, rc.job)
	if err != nil {
		rs.failed[rc.job] = err
	}

	for _, t := range slices.SortedFunc(maps.Keys(rc.blocked), compareTasks) {
		last := rs.misses[t.ID]
		mayHaveFiles := last.job != rc.job || isPartlyRemade && !rc.needsAllFiles(t)
		if err != nil && !mayHaveFiles {
			t.failForTemp(err)
		} else {
			t.planDelay(life.Backoff(max(last.count-1, 0)))
			t.requeue()
		}
	}

	// Tasks with an attempt on a silent worker weren't blocked. They may get a further attempt now.
	for _, t := range rc.st.run.tasksLocked() {
		if t.open != nil && rs.misses[t.ID].job == rc.job {
			t.review()
		}
	}
}

// needsAllFiles reports whether t takes each file that the recovery was to replace.
func (rc *recovery) needsAllFiles(t *task) bool {
	taken := map[string]bool{}
	for _, file := range t.tempInputs {
		taken[file.blob] = true
	}
	return !slices.ContainsFunc(rc.blobs, func(hash string) bool { return !taken[hash] })
}

// replaceFiles waits until the job's files are available again, and gives them to the run. It
// returns early if the run ends.
func (rc *recovery) replaceFiles(ctx context.Context) error {
	r := rc.st.run
	for !r.hasEnded() {
		state, err := r.m.cfg.TempFiles.Remake(ctx, rc.job, rc.blobs, rc.round)
		rc.round = cmp.Or(rc.round, state.Round)
		rc.newest = cmp.Or(state.Job, rc.newest)
		if state.Wait != nil && state.Wait.Detail == "" { // an ongoing check has nothing new to report
			rc.explain(state.Wait)
		}

		switch {
		case err != nil:
		case state.Wait == nil:
			err = rc.takeFiles(ctx, state.Job)
			if err == nil {
				return nil
			}
		case state.Wait.Is(tasks.WaitRemake):
			err = rc.awaitEnd(ctx, state.Job)
			if err == nil {
				continue
			}
		}

		switch {
		case errors.Is(err, tasks.ErrUnknown):
			return fmt.Errorf("%w, and job %s, which created them, was removed; hint: submit that job again", ErrCannotRemake, rc.job.Short())
		case errors.Is(err, tasks.ErrBadOptions) || errors.Is(err, tasks.ErrBadTask):
			return err
		case err != nil:
			r.m.mu.Lock()
			rc.why = &tasks.Wait{Code: tasks.WaitRemake, Job: rc.job, Detail: err.Error()}
			r.m.mu.Unlock()
		}

		if err := r.m.sleep(ctx, nil, askInterval); err != nil {
			return err
		}
	}
	return nil
}

// explain sets the reason of the blocked tasks, and shows it once to the followers of the run.
func (rc *recovery) explain(why *tasks.Wait) {
	rc.st.run.m.mu.Lock()
	defer rc.st.run.m.mu.Unlock()

	rc.why = why
	rc.st.run.noticeLocked(string(why.Code), "waiting: "+wording.Wait(why))
}

// awaitEnd waits until the given job has ended, or the run that needs its files has.
func (rc *recovery) awaitEnd(ctx context.Context, job tasks.ID) error {
	m := rc.st.run.m
	for {
		s, changed, err := m.conditions.watchJob(ctx, job)
		if err != nil || !s.Open() || rc.st.run.hasEnded() {
			return err
		}
		if err := m.sleep(ctx, changed, askInterval); err != nil {
			return err
		}
	}
}

// takeFiles gives the run the newest files of the job.
func (rc *recovery) takeFiles(ctx context.Context, from tasks.ID) error {
	st := rc.st
	if err := rc.awaitEnd(ctx, from); err != nil {
		return err
	}
	if err := st.loadUses(); err != nil {
		return err
	}

	return st.takeFiles(ctx, rc.job, from, func() {

		// The tasks prefer the new holders.
		for _, t := range st.run.tasksLocked() {
			if t.extra != nil && t.extra.placing != nil {
				t.extra.placing.lacksJobFiles = true
			}
		}
		st.saveLocked()
	})
}
