package master

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/journal"
)

// This file rebuilds the Run or Summary of an ended run that is no longer in memory.

// storedRun reads an ended run from the journal.
func (m *Master) storedRun(id tasks.ID) (*Run, error) {
	if m.unread.runs[id] {
		return nil, asideError{id}
	}

	rec, err := record.Read[record.Run](m.cfg.Journal, record.KindRun, id)
	if errors.Is(err, record.ErrFormat) {
		return nil, fmt.Errorf("job %s: %w", id, err)
	} else if err != nil {
		return nil, archive.Unknown(err)
	}

	if rec.Stored {
		return m.endedBatch(id, rec)
	}

	r, _, err := m.rebuildRun(id, rec, func(tasks.ID) bool { return true })
	if err != nil {
		return nil, err
	}
	if r.ended < r.count { // it has not ended, or is just being removed
		return nil, tasks.ErrUnknown
	}

	r.loadSpan()
	return r, nil
}

// endedBatch rebuilds an ended durable batch from its stored totals. It returns ErrUnknown if the
// batch hasn't ended or was removed.
func (m *Master) endedBatch(id tasks.ID, rec *record.Run) (*Run, error) {
	totals, err := record.Read[record.Totals](m.cfg.Journal, record.KindTotals, id)
	if errors.Is(err, journal.ErrNone) { // a batch that has just ended, for example in a restart, may leave memory before its totals are written
		m.syncJournal()
		totals, err = record.Read[record.Totals](m.cfg.Journal, record.KindTotals, id)
	}
	if err == nil {
		totals.Line = m.lineOfTotals(id, totals)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	item := m.retention.Item(id)
	if err != nil || item == nil || item.EndedAt == 0 {
		return nil, cmp.Or(archive.Unknown(err), tasks.ErrUnknown)
	}

	b := m.newBatch(id, rec.Target, rec.Options, rec.Limit, &storedTasks{item: item, stopped: true})
	b.delivery = fromJournal{} // the client of an attended batch is gone
	b.progress = progress{counts: countsOf(totals), line: totals.Line, firstStart: totals.StartedAt, lastEnd: totals.FinishedAt}
	b.sealed = true
	b.phase = life.RunEnded
	b.count = uint32(b.counts.Tasks())
	b.ended = uint32(b.counts.Tasks())
	b.stored.known = b.count
	b.interrupted = totals.Interrupted
	b.allRead = totals.AllRead
	b.list.record = rec.List
	return b.Run, nil
}

// rebuildRun creates a run from its record and the stored results of its tasks. Output larger than
// a few KiB stays on disk. ended saves reads by returning false for tasks that are known to have no
// result. at is the time on Config.Clock when the last task ended.
//
// It needs no lock, because no other goroutine knows the run yet.
func (m *Master) rebuildRun(id tasks.ID, rec *record.Run, ended func(tasks.ID) bool) (r *Run, at time.Duration, err error) {
	r = m.newRun(id, durableForm, &rec.Options, &rec.Target)
	r.count = uint32(len(rec.Tasks))

	r.tasks = make([]*task, len(rec.Tasks))
	batch := make([]task, len(rec.Tasks))
	for i, tr := range rec.Tasks {
		t := &batch[i]
		r.tasks[i] = t
		t.ID = tr.ID
		t.run = r
		t.index = uint32(i)
		t.queuedAt = rec.QueuedAt
		t.Owner = t
		t.Group = &r.Group
		if !ended(tr.ID) {
			continue
		}

		b, err := m.cfg.Journal.Get(record.KindEnd, tr.ID)
		if errors.Is(err, journal.ErrNone) {
			continue
		}
		if err != nil {
			return nil, 0, err
		}

		var clock time.Duration
		if t.result, clock, err = record.DecodeEnd(tr.ID, b); err != nil {
			return nil, 0, err
		}

		t.phase = life.Ended
		t.result.Key = rec.Options.Key
		m.setValueLoader(t.result)
		at = max(at, clock)
		r.blocks += recordBlocks(len(b))
		t.attempt = t.result.Attempt
		t.shown = t.attempt
		t.output = output.Of(t.result)
		r.ended++
		r.addEndedLocked(t)
		t.unloadOutput()
	}
	if r.ended == r.count {
		r.phase = life.RunEnded
	}
	return r, at, nil
}

// storedSummary returns the summary of a run that has no tasks in store.lists. Such a run has
// either ended, or is a batch whose next block is being loaded.
func (m *Master) storedSummary(id tasks.ID) (Summary, error) {
	rec, err := record.Read[record.Totals](m.cfg.Journal, record.KindTotals, id)
	isSingle := err == nil && !rec.Stored && rec.Done+rec.Failed+rec.Cancelled+rec.Lost == 1
	switch {
	case errors.Is(err, journal.ErrNone), isSingle: // Summary.Only needs the result of a single task
		r, err := m.Run(id)
		if err != nil {
			return Summary{}, err
		}
		return r.summarize(), nil
	case err != nil:
		return Summary{}, fmt.Errorf("totals of job %s: %w", id, err)
	}

	return Summary{
		Run:         id,
		Name:        rec.Name,
		Key:         m.labels.of(id).Key,
		Owner:       rec.Owner,
		Line:        m.lineOfTotals(id, rec),
		Several:     rec.Several,
		Interrupted: rec.Interrupted,
		Unsent:      rec.Unsent,
		Counts:      countsOf(rec),
		Search:      rec.Found,
		Found:       rec.Found,
		RetryOf:     m.retryOf(id),
		QueuedAt:    rec.QueuedAt.Time(),
		StartedAt:   rec.StartedAt.Time(),
		FinishedAt:  rec.FinishedAt.Time(),
	}, nil
}

// endedRuns returns the newest ended runs from the journal, except those in seen.
func (m *Master) endedRuns(of archive.OwnerFilter, limit int, seen map[tasks.ID]bool) (list []Summary) {
	scan := record.Scanner{Reader: m.cfg.Journal}
	for id := range scan.IDsDownFrom(record.KindRun, tasks.ID{}) {
		if len(list) >= limit {
			break
		}
		if seen[id] || m.unread.runs[id] {
			continue
		}

		if s, err := m.storedSummary(id); err == nil && m.archive.Selects(of, id, s.Owner) {
			list = append(list, s)
		} else if err != nil && !errors.Is(err, tasks.ErrUnknown) { // otherwise it was removed, or has not ended
			scan.Note(err)
		}
	}

	if scan.Err != nil {
		m.cfg.log().Error("tasks: the journal cannot be read", logs.Quoted("error", scan.Err))
	}
	return list
}

// lineOfTotals returns the command to show for an ended run. In totals that aren't marked Verbatim,
// any word that resembled the first input may have been replaced with {}. It then returns the
// command of the first task instead.
func (m *Master) lineOfTotals(run tasks.ID, totals *record.Totals) string {
	if totals.Verbatim || !totals.Stored || !strings.Contains(totals.Line, "{}") {
		return totals.Line
	}

	var first tasks.ID
	m.mu.Lock()
	if item := m.retention.Item(run); item != nil && len(item.Blocks) > 0 {
		first = item.Blocks[0].First
	}
	m.mu.Unlock()

	t, _, _, err := m.archive.BlockTask(first)
	if err != nil { // the run is being removed, or is damaged
		return totals.Line
	}
	return t.Line()
}

// keepsBatch reports whether a durable batch still exists. Reading its blocks doesn't prove that,
// because they stay readable for a moment after the removal.
func (m *Master) keepsBatch(run tasks.ID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.retention.Item(run) != nil
}
