package master

import (
	"context"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention"
)

// This file connects package retention.

func (m *Master) newRetention() *retention.Store {
	c := &m.cfg
	uses := retention.Config{Owner: (*itemOwner)(m), Journal: c.Journal, Contents: c.Contents, Clock: c.Clock, History: c.History}
	return retention.New(uses, retention.Limits{Age: c.Retain, Tasks: c.MaxRetained, Bytes: c.RetainBytes})
}

// itemOwner is a Master as a retention.Owner. Master.mu guards it.
type itemOwner Master

func (m *itemOwner) Retained(e *retention.Item) {
	m.checkpoints.retain(e)
	if !e.HasFailed {
		delete(m.consumers.own, e.ID)
	}
}

func (m *itemOwner) Removing(e *retention.Item) {
	m.checkpoints.removeJob(e.ID)
	(*Master)(m).dropTranscriptsOfLocked(e.ID)
	m.store.forgetItem(e)
	m.keys.forgetLocked(e.ID)
	m.consumers.forgetLocked(e.ID)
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

	m.retention.SetLimits(retention.Limits{Age: age, Tasks: tasks, Bytes: bytes})
}

// watchDelivery returns the result for the client of an attended batch. Reading its large value counts as the delivery.
func (m *Master) watchDelivery(r *tasks.Result) *tasks.Result {
	if r.Load == nil || len(fileContents(r.Outputs)) > 1 { // the client removes the value with the other files
		return r
	}

	noteDelivery := sync.OnceFunc(func() {
		m.mu.Lock()
		defer m.mu.Unlock()

		if !m.closed {
			m.retention.ValueDelivered(r.Run, r.ID, filesSize(r.Outputs))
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
