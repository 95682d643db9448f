package master

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
	"github.com/scagent/scagent/tasks/master/internal/retention"
)

// Forget removes the ended job that r belongs to, including its results. If the job succeeded, its
// key stays in use. For a schedule, Forget also removes the ended runs that it started.
//
// Unless force is set, it refuses to remove a job that has unread results, or that caller doesn't
// own.
func (r *Run) Forget(ctx context.Context, caller ownership.Identity, force bool) error {
	var jobs []unwantedJob
	for _, run := range r.withScheduledRuns() {
		j, err := run.unwantedJob(ctx)
		if err != nil {
			return err
		}
		jobs = append(jobs, j)
	}

	if err := r.m.forgetAllOrNone(jobs, caller, force); err != nil {
		return err
	}

	r.m.cfg.Contents.Settle()
	r.m.syncJournal()
	return nil
}

// withScheduledRuns returns r, and the ended runs that it has started as a schedule.
func (r *Run) withScheduledRuns() []*Run {
	r.m.mu.Lock()
	ended := r.m.retention.Ended()
	r.m.mu.Unlock()

	runs := []*Run{r}
	for _, e := range ended {
		if e.Schedule != r.id {
			continue
		}
		if run, err := r.m.Run(e.ID); err == nil && run.Options.Round == nil { // otherwise it has just expired
			runs = append(runs, run)
		}
	}
	return runs
}

// unwantedJob is a job that Forget is about to remove, with the facts that it has to gather without
// Master.mu.
type unwantedJob struct {
	*Job
	listed       tasks.ID
	hasSucceeded bool
}

func (r *Run) unwantedJob(ctx context.Context) (none unwantedJob, _ error) {
	m := r.m
	j, err := r.wholeJob()
	if err != nil {
		return none, err
	}
	summary, err := j.Summary()
	if err != nil {
		return none, err
	}

	listed := j.First().listedID()
	if consumer, isOpen := m.consumers.unsuccessful(ctx, m.consumers.of(j)); isOpen {
		m.mu.Lock()
		defer m.mu.Unlock()
		return none, m.errNeededByLocked(listed, consumer)
	}
	return unwantedJob{j, listed, summary.Succeeded()}, nil
}

func (m *Master) forgetAllOrNone(jobs []unwantedJob, caller ownership.Identity, force bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, j := range jobs {
		if err := j.checkUnusedLocked(j.listed); err != nil {
			return err
		}
		if err := j.checkReceivedLocked(j.listed, caller); err != nil && !force {
			return err
		}
	}

	for _, j := range jobs {
		j.forgetLocked(j.listed, j.hasSucceeded)
	}
	return nil
}

func cannotForget(id tasks.ID, why string) error { return refusal.Error(id.Short() + " " + why) }

func (m *Master) errNeededByLocked(id, other tasks.ID) error {
	if r := m.store.run(other); r != nil {
		other = r.listedIDLocked()
	}
	return cannotForget(id, fmt.Sprintf("is needed by %s, which hasn't ended; hint: wait for that job, or cancel it", other.Short()))
}

// checkUnusedLocked returns an error if the job hasn't ended, or if an unfinished job on this
// master depends on it.
func (j *Job) checkUnusedLocked(listed tasks.ID) error {
	first := j.First()
	m := first.m

	switch {
	case m.closed:
		return ErrClosed
	case m.hasOpenRunLocked(first.id):
		return cannotForget(listed, "hasn't ended; hint: stop it with: scagent cancel "+listed.Short())
	}

	for _, t := range m.tasks {
		when := t.run.Options.Start
		if when != nil && t.run.phase == life.RunPending && slices.ContainsFunc(slices.Concat(when.After, when.AfterAny), j.view.Has) {
			return m.errNeededByLocked(listed, t.run.id)
		}
	}

	if taker, isNeeded := m.retention.OpenTakerOf(first.id); isNeeded {
		return m.errNeededByLocked(listed, taker)
	}
	return nil
}

func (j *Job) checkReceivedLocked(listed tasks.ID, caller ownership.Identity) error {
	first := j.First()
	if o := first.Options; o.Owner != "" && !caller.Owns(o.Owner, o.From) {
		return cannotForget(listed, "belongs to "+o.Owner+"; hint: add -force to remove it anyway")
	}

	e := first.m.retention.FindEnded(first.id)
	if e == nil {
		return nil
	}

	switch files, output := first.m.retention.Unread(e); {
	case files:
		return cannotForget(listed, "has files that haven't been downloaded; hint: download them with scagent fetch, or add -force")
	case output:
		return cannotForget(listed, "has unread output; hint: read it with scagent logs, or add -force")
	}
	return nil
}

func (j *Job) forgetLocked(listed tasks.ID, hasSucceeded bool) {
	first := j.First()
	m := first.m

	e := m.retention.FindEnded(first.id)
	if e == nil {
		first.forgetInMemoryLocked()
		return
	}

	// Write the trace before removing the job, so that a crash in between can't free the key.
	o := first.Options
	keepsKey := hasSucceeded && slices.Contains(m.retention.RunsOf(e.ID), m.keys.runs[o.Key])
	if keepsKey {
		t := &record.Trace{Name: o.Name, Owner: o.Owner, From: o.From, Key: o.Key, Clock: m.cfg.Clock.Now()}
		t.Removal = tasks.Removal{At: time.Now(), Reason: tasks.RemovedOnRequest}
		t.KeyUntil = t.Clock + m.retention.KeyTimeLeft(e)
		if listed != e.ID {
			t.OnlyTask = &listed
		}

		m.names.AddTrace(e.ID, t)
		m.writeTrace(e.ID, t)
	}

	m.retention.Forget(e)
	if keepsKey {
		m.keys.setLocked(o.Key, e.ID)
	}
}

// forgetInMemoryLocked removes an ended run that is not in the journal.
func (r *Run) forgetInMemoryLocked() {
	m := r.m
	m.labels.remove(r.id)
	m.names.Remove(r.id, tasks.Removal{At: time.Now(), Reason: tasks.RemovedOnRequest}, m.cfg.Clock.Now())

	for _, t := range r.tasksLocked() {
		if e := m.retention.FindEnded(t.ID); e != nil {
			m.retention.Forget(e)
		}
	}
	m.store.forgetItem(&retention.Item{ID: r.id, Blocks: []retention.Block{}})
}

// FreeKey frees the key that a forgotten job still uses, and reports whether there was one. id is
// the id of the job or of its only task, and run is the job's id.
func (m *Master) FreeKey(id tasks.ID) (run tasks.ID, isFreed bool) {
	m.mu.Lock()
	run, isFreed = m.freeKeyLocked(id)
	m.mu.Unlock()

	if isFreed {
		m.syncJournal()
	}
	return run, isFreed
}

func (m *Master) freeKeyLocked(id tasks.ID) (run tasks.ID, isFreed bool) {
	run = id
	if t := m.names.Trace(taskid.Plus(id, -1)); t != nil && t.OnlyTask != nil && *t.OnlyTask == id {
		run = taskid.Plus(id, -1)
	}

	t := m.names.Trace(run)
	if m.closed || t == nil || t.Key == "" {
		return run, false
	}

	freed := *t
	freed.Key = ""
	freed.KeyUntil = 0
	m.names.AddTrace(run, &freed)
	m.writeTrace(run, &freed)
	m.keys.forgetLocked(run)
	return run, true
}

// standInLocked returns a placeholder run without results, for a forgotten job whose key is still
// in use. For other runs it returns nil.
func (m *Master) standInLocked(run tasks.ID) *Run {
	t := m.names.Trace(run)
	if t == nil || m.cfg.Clock.Now() >= t.KeyUntil {
		return nil
	}

	r := m.newRun(run, durableForm, &tasks.Options{Name: t.Name, Owner: t.Owner, From: t.From, Key: t.Key}, &tasks.Target{})
	r.phase = life.RunEnded
	r.several = t.OnlyTask == nil
	if r.several {
		return r
	}

	result := &tasks.Result{ID: *t.OnlyTask, Run: run, State: tasks.StateDone}
	result.Load = func() ([]byte, error) { return nil, fmt.Errorf("the job was removed %s", t.Removal) }
	r.tasks = []*task{r.endedTask(result)}
	r.count = 1
	r.ended = 1
	r.addEndedLocked(r.tasks[0])
	return r
}

// Removal returns when and why a run's job was removed, or when it last lost files or output. It
// returns nil if that isn't known.
func (m *Master) Removal(run tasks.ID) *tasks.Removal {
	m.mu.Lock()
	defer m.mu.Unlock()

	if t := m.names.Trace(run); t != nil {
		return &t.Removal
	}
	return m.retention.LastRemoval(run)
}
