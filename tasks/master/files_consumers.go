package master

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A consumer is a job that uses the output files of another job, its producer. Every retry of the
// consumer needs those files again, so they must be kept until the consumer succeeds, even after a
// client has downloaded them.

// maxForeignConsumers limits how many consumers on other nodes are recorded for one producer. The
// newest are kept.
const maxForeignConsumers = 1000

// consumers tracks which jobs may need the output files of other jobs. Jobs are identified by the
// id of their first run.
type consumers struct {
	m *Master // constant

	// guarded by Master.mu
	own     map[tasks.ID][]tasks.ID // for each local job, the runs and tasks whose files it uses
	foreign map[tasks.ID][]tasks.ID // for each local job, the jobs on other nodes that use its files
}

// jobID returns the id of the job that a run with these options belongs to.
func jobID(run tasks.ID, o *tasks.Options) tasks.ID {
	if o.Round != nil {
		return o.Round.Job
	}
	return run
}

// addLocked registers a new or restored run as a consumer, if it uses the files of other jobs.
func (cs *consumers) addLocked(run tasks.ID, o *tasks.Options) {
	if o.Start != nil && len(o.Start.Files) > 0 {
		cs.own[jobID(run, o)] = o.Start.Files
	}
}

// forgetLocked forgets a job that is removed.
func (cs *consumers) forgetLocked(job tasks.ID) {
	delete(cs.own, job)

	if cs.foreign[job] != nil {
		delete(cs.foreign, job)
		cs.m.write(journal.Record{Kind: record.KindConsumers, ID: job})
	}
}

// readConsumers restores the consumers on other nodes. Their producer may be gone.
func (rs *restore) readConsumers() {
	cs := &rs.m.consumers
	for job, b := range rs.Records(record.KindConsumers, tasks.ID{}) {
		var ids []tasks.ID
		if err := record.Decode(b, &ids); err == nil {
			cs.foreign[job] = ids
		}
	}

	for job := range cs.foreign {
		if _, err := rs.Reader.Get(record.KindRun, job); errors.Is(err, journal.ErrNone) {
			cs.forgetLocked(job)
		}
	}
}

type consumerKey struct{}

// ConsumerOf returns the job on whose behalf Jobs.State was called with ctx, if that job will use
// the files of the job that it asks about. The id should be sent to the node that owns the files,
// and passed to Run.AddConsumer there.
func ConsumerOf(ctx context.Context) (job tasks.ID, ok bool) {
	job, ok = ctx.Value(consumerKey{}).(tasks.ID)
	return job, ok
}

// AddConsumer records that consumer, a job on another node, uses the output files of r's job.
func (r *Run) AddConsumer(consumer tasks.ID) {
	m := r.m
	m.mu.Lock()
	defer m.mu.Unlock()

	job := cmp.Or(m.retention.RetryOf(r.id), r.id)
	ids := m.consumers.foreign[job]
	if m.closed || !r.durable || slices.Contains(ids, consumer) {
		return
	}

	if len(ids) == maxForeignConsumers {
		ids = ids[1:]
	}
	ids = append(ids, consumer)
	m.consumers.foreign[job] = ids
	m.write(journal.Record{Kind: record.KindConsumers, ID: job, Value: record.Encode(ids)})
}

// exist reports whether any job may need the files of another.
func (cs *consumers) exist() bool {
	cs.m.mu.Lock()
	defer cs.m.mu.Unlock()
	return len(cs.own)+len(cs.foreign) > 0
}

// of returns the jobs that use the files of j, local jobs first.
func (cs *consumers) of(j *Job) (ids []tasks.ID) {

	cs.m.mu.Lock()
	defer cs.m.mu.Unlock()

	for consumer, producers := range cs.own {
		if slices.ContainsFunc(producers, j.view.Has) {
			ids = append(ids, consumer)
		}
	}
	slices.SortFunc(ids, tasks.ID.Compare)
	return append(ids, cs.foreign[j.view.ID()]...)
}

// unsuccessful returns one of the consumers that has not succeeded, or the zero ID. It prefers an open one. A consumer
// whose owner does not answer counts as open.
func (cs *consumers) unsuccessful(ctx context.Context, ids []tasks.ID) (found tasks.ID, isOpen bool) {
	conditions := &cs.m.conditions
	ctx, cancel := context.WithTimeout(ctx, conditions.askTimeout(ids))
	defer cancel()

	for _, id := range ids {
		switch s, err := conditions.job(ctx, id); {
		case errors.Is(err, tasks.ErrUnknown):
		case err != nil || s.Open():
			return id, true
		case !s.Succeeded():
			found = id
		}
	}
	return found, false
}
