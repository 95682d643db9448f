package master

import (
	"context"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
)

// This file connects the Master to package retention, which removes ended runs.

func (m *Master) newRetention() *retention.Store {
	c := &m.cfg
	uses := retention.Config{Owner: (*itemOwner)(m), Journal: c.Journal, Contents: c.Contents, Clock: c.Clock, History: c.History}
	uses.Versions, _ = c.Contents.(retention.Versions)
	return retention.New(uses, rules.Limits{Age: c.Retain, Tasks: c.MaxRetained, Bytes: c.RetainBytes})
}

// itemOwner adapts a Master to the retention.Owner interface. Master.mu guards it.
type itemOwner Master

func (m *itemOwner) Retained(e *retention.Item) {
	m.checkpoints.retain(e)
	e.Producers = m.consumers.own[e.ID]
	if !e.HasFailed {
		delete(m.consumers.own, e.ID)
		m.labels.noteSuccess(e.ID)
	}
}

func (m *itemOwner) Removing(e *retention.Item, removal tasks.Removal) {
	if t := m.names.Remove(e.ID, removal, m.cfg.Clock.Now()); t != nil {
		(*Master)(m).writeTrace(e.ID, t)
	}

	m.checkpoints.removeJob(e.ID)
	(*Master)(m).dropTranscriptsOfLocked(e.ID)
	m.store.forgetItem(e)
	m.keys.forgetLocked(e.ID)
	m.labels.remove(e.ID)
	m.consumers.forgetLocked(e.ID)
}

func (m *itemOwner) Overdue(items []*retention.Item) {
	for _, e := range items {
		m.keys.forgetLocked(e.ID)
	}
	m.Go(func(ctx context.Context) { (*Master)(m).removeSecrets(ctx, items) })
}

func (m *itemOwner) IsLastRun(e *retention.Item) bool {
	schedule := m.store.run(e.Schedule)
	return schedule != nil && schedule.phase == life.RunPending && schedule.startRecordLocked().LastRun == e.ID
}

func (m *itemOwner) RemoveCheckpoints(job tasks.ID) { m.checkpoints.removeJob(job) }

func (m *itemOwner) RemoveUnreadOutput(n int64, why tasks.RemovalReason) int64 {
	return (*Master)(m).dropTranscriptsLocked(n, why, func(*transcript) bool { return true })
}

func (m *itemOwner) OutputBytes() int64 { return m.transcripts.bytes }

func (m *itemOwner) RemoveOutput(run, task tasks.ID) {
	(*Master)(m).dropTranscriptLocked(m.transcripts.kept[run][task])
}

func (m *itemOwner) Go(f func(context.Context)) {
	if !m.closed {
		m.wg.Go(func() { f(m.ctx) })
	}
}

// SetRetain changes Config.Retain, MaxRetained and RetainBytes, and removes at once what
// exceeds them.
func (m *Master) SetRetain(age time.Duration, tasks int, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.retention.SetLimits(rules.Limits{Age: age, Tasks: tasks, Bytes: bytes})
}

// watchDelivery prepares a result for the client of an attended batch. If the return value is
// stored as a file, loading it through the returned result marks it as delivered.
func (m *Master) watchDelivery(r *tasks.Result) *tasks.Result {
	if r.Load == nil || len(fileContents(r.Outputs)) > 1 { // the client removes the value with the other files
		return r
	}

	noteDelivery := sync.OnceFunc(func() {
		m.mu.Lock()
		defer m.mu.Unlock()

		if !m.closed {
			m.retention.ReleaseFiles(r.Run, r.ID, retention.DeliveredToOwner)
		}
	})

	watched := *r
	watched.Load = func() ([]byte, error) {
		value, err := r.Load()
		if err == nil {
			noteDelivery()
		}
		return value, err
	}
	return &watched
}

// hasOutput reports whether a task has printed or returned something.
func hasOutput(r *tasks.Result) bool {
	hasValue := r.Encoding != tasks.NoValue && string(r.Value) != "null"
	return hasValue || r.StdoutBytes+r.StderrBytes > 0 || len(r.Stdout)+len(r.Stderr) > 0
}

// readNotes restores the retention's notes about ended runs, and adds the ids of those runs to
// remains.
func (rs *restore) readNotes(remains map[tasks.ID]bool) {
	for run, value := range rs.Records(record.KindNote, tasks.ID{}) {
		var note record.Note
		if err := record.Decode(value, &note); err == nil {
			rs.m.retention.RestoreNote(run, note)
			remains[run] = true
		}
	}
}
