package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/observe/history"
)

// addCommitted records in the history that the tasks of a detached batch are on disk, and were
// submitted.
func (b *Batch) addCommitted() {
	h := b.m.cfg.History
	if !h.On() {
		return
	}

	for id := range retention.EachID(b.stored.item.Blocks) {
		what, rec, n, err := b.m.archive.BlockTask(id)
		if err != nil {
			continue // the checker reports that the task is unknown
		}

		h.Add(history.Event{Name: history.Journaled, Task: id, What: history.TheTask})
		h.Add(history.Event{
			Name:       history.Submitted,
			Task:       id,
			Run:        b.id,
			Kind:       what.Kind,
			Spec:       history.HashBytes(rec.Specs[n]),
			AtMostOnce: b.Options.AtMostOnce(),
			Attempts:   b.Options.Attempts,
			Hedge:      b.Options.Hedge,
		})
	}
}

// addStoppedLocked records in the history that the tasks in blocks were cancelled before they were
// loaded.
func (b *Batch) addStoppedLocked(blocks []retention.Block) {
	h := b.m.cfg.History
	if !h.On() {
		return
	}

	for id := range retention.EachID(blocks) {
		h.Add(history.Event{
			Name:  history.Ended,
			Task:  id,
			State: tasks.StateCancelled,
			Why:   life.NeverStarted.Code.String(),
			Hash:  history.Hash(&life.NeverStarted),
		})
	}
}

// addRecovered notes the states of the tasks of a batch for logRecovered. over says that the batch has ended.
func (rs *restore) addRecovered(b *Batch, over bool) {
	if !rs.m.cfg.History.On() {
		return
	}

	for id := range retention.EachID(b.stored.item.Blocks) {
		var state tasks.State
		if value, err := rs.m.cfg.Journal.Get(record.KindEnd, id); err == nil {
			if r, _, err := record.DecodeStoredEnd(id, value); err == nil {
				state = r.State
			}
		} else if over {
			state = tasks.StateCancelled
		}
		rs.states[state] = append(rs.states[state], id)
	}
}
