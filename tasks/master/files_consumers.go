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

// A consumer is a job that takes the files of another job, its producer. Each retry of the consumer takes them again, so
// they must outlast a fetch until the consumer has succeeded.

// maxForeignConsumers bounds the record of one producer. It keeps the newest consumers.
const maxForeignConsumers = 1000

// consumers knows which jobs may need the files of others. A job has the id of its first run.
type consumers struct {
	m *Master // constant

	// guarded by Master.mu
	own     map[tasks.ID][]tasks.ID // by job of this master: the runs and tasks whose files it takes
	foreign map[tasks.ID][]tasks.ID // by job of this master: the jobs of other nodes that take its files
}

// jobID returns the id of the job that a run with these options belongs to.
func jobID(run tasks.ID, o *tasks.Options) tasks.ID {
	if o.Round != nil {
		return o.Round.Job
	}
	return run
}

// addLocked notes a new or restored run if it takes files.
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

// readConsumers restores the consumers on other nodes. An earlier release may have removed their producer.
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

// ConsumerOf returns the job for which a master calls Jobs.State, if that job will take the files. The owner of the
// files should get the id, and pass it to Run.AddConsumer.
func ConsumerOf(ctx context.Context) (job tasks.ID, ok bool) {
	job, ok = ctx.Value(consumerKey{}).(tasks.ID)
	return job, ok
}

// AddConsumer records that a job of another node takes files of the job that r belongs to.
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

// of returns the consumers of a job, those of this master first.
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
