package master

import (
	"cmp"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// retriedJobs has the jobs that have rounds, by the id of each of their runs. Master.mu guards it.
type retriedJobs map[tasks.ID]*retriedJob

// retriedJob has the runs of a job that was retried.
type retriedJob struct {
	runs []tasks.ID // the first run, then the rounds in their order

	// ended has the runs that the retention has. It removes them together, because the job would have other results
	// without one of them.
	ended []*retainedItem
}

// runsOf returns the runs of the job that a run belongs to, the first run first.
func (js retriedJobs) runsOf(run tasks.ID) []tasks.ID {
	if j := js[run]; j != nil {
		return slices.Clone(j.runs)
	}
	return []tasks.ID{run}
}

// retryOf returns the first run of the job that a round belongs to. For other runs it returns the zero ID.
func (js retriedJobs) retryOf(run tasks.ID) tasks.ID {
	if j := js[run]; j != nil && j.runs[0] != run {
		return j.runs[0]
	}
	return tasks.ID{}
}

// retryOf is retriedJobs.retryOf for callers without the lock.
func (m *Master) retryOf(run tasks.ID) tasks.ID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.retried.retryOf(run)
}

// acceptRoundLocked adds a new run to its job if it is a round. If that job is the last run of a schedule, the schedule
// waits for its result once more.
func (m *Master) acceptRoundLocked(r *Run) {
	round := r.Options.Round
	if round == nil {
		return
	}
	m.addRoundLocked(r.id, round)

	s := m.store.run(round.Schedule)
	if s != nil && s.phase == life.RunPending && s.extra.start.LastRun == round.Job {
		s.extra.start.LastResult = ""
		s.extra.start.ranNow.ring()
		s.extra.start.saveLocked()
	}
}

// addRoundLocked adds an accepted or restored run to its job. round may be nil. A round whose job was removed is a job
// by itself.
func (m *Master) addRoundLocked(run tasks.ID, round *tasks.Round) {
	if round == nil || len(m.retried.runsOf(round.Job)) != round.Number {
		return
	}

	j := m.retried[round.Job]
	if j == nil {
		j = &retriedJob{runs: []tasks.ID{round.Job}}
		if first := m.retention.findEnded(round.Job); first != nil {
			j.ended = append(j.ended, first)
		} else if !m.isOpenLocked(round.Job) {
			return
		}
		m.retried[round.Job] = j
	}

	j.runs = append(j.runs, run)
	m.retried[run] = j
	if m.isOpenLocked(run) {
		return
	}
	if item := m.retention.findEnded(run); item != nil {
		j.ended = append(j.ended, item)
	}
}

// isOpenLocked reports whether a run is in the journal, and the retention does not have it yet.
func (m *Master) isOpenLocked(run tasks.ID) bool {
	if item := m.retention.byID[run]; item != nil {
		return item.endedAt == 0
	}
	r := m.store.run(run)
	return r != nil && r.ended < r.count
}

// findEnded returns the item of an ended run, or nil.
// Most retries are for recent runs, so it begins with the newest.
func (s *retention) findEnded(run tasks.ID) *retainedItem {
	if s.newest != nil && s.newest.id == run {
		return s.newest
	}
	for _, q := range []*retainedQueue{&s.failed, &s.good} {
		for _, e := range slices.Backward(q.items) {
			if e.id == run {
				return e
			}
		}
	}
	return nil
}

// mayRemove reports whether an item is no longer protected at a time of Config.Clock. The run that ended last stands
// for a job with rounds, once no run of that job is open or protected.
func (s *retention) mayRemove(e *retainedItem, now time.Duration) bool {
	j := s.m.retried[e.id]
	if j == nil {
		return e.protectedUntil <= now && !s.isNeeded(e)
	}
	if len(j.ended) < len(j.runs) {
		return false
	}

	for _, other := range j.ended {
		endedLater := cmp.Or(cmp.Compare(other.endedAt, e.endedAt), other.id.Compare(e.id)) > 0
		if endedLater || other.protectedUntil > now || s.isNeeded(other) {
			return false
		}
	}
	return true
}

// isNeeded reports whether another run may need an item.
func (s *retention) isNeeded(e *retainedItem) bool {
	return s.m.recipes.protects(e) || e.isAmong(s.m.unread.needed)
}

// isAmong reports whether the run of an item, or one of its tasks, is a key of ids.
func (e *retainedItem) isAmong(ids map[tasks.ID]int) bool {
	if len(ids) == 0 {
		return false
	}

	isKey := func(id tasks.ID) bool { return ids[id] > 0 }
	if isKey(e.id) || slices.ContainsFunc(e.tasks, isKey) {
		return true
	}

	for _, block := range e.blocks {
		for id := range ids {
			if block.Compare(id) == 0 {
				return true
			}
		}
	}
	return false
}

// removeJob removes an item that the caller has taken out of its queue, and the other runs of its job. The first run
// goes first: if the agent is killed meanwhile, no job is left with outdated results.
func (s *retention) removeJob(e *retainedItem) {
	j := s.m.retried[e.id]
	if j == nil {
		s.remove(e)
		return
	}

	slices.SortFunc(j.ended, func(a, b *retainedItem) int { return a.id.Compare(b.id) })
	for _, run := range j.ended {
		q := s.queueOf(run)
		q.items = slices.DeleteFunc(q.items, func(other *retainedItem) bool { return other == run })
		delete(s.m.retried, run.id)
		s.remove(run)
	}
}
