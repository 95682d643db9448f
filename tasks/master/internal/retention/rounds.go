package retention

import (
	"cmp"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// retriedJob has the runs of a job that was retried.
type retriedJob struct {
	runs []tasks.ID // the first run, then the rounds in their order

	// ended has the runs that the retention has. It removes them together, because the job would have other results
	// without one of them.
	ended []*Item
}

// RunsOf returns the runs of the job that a run belongs to, the first run first.
func (s *Store) RunsOf(run tasks.ID) []tasks.ID {
	if j := s.retried[run]; j != nil {
		return slices.Clone(j.runs)
	}
	return []tasks.ID{run}
}

// RetryOf returns the first run of the job that a round belongs to. For other runs it returns the zero ID.
func (s *Store) RetryOf(run tasks.ID) tasks.ID {
	if j := s.retried[run]; j != nil && j.runs[0] != run {
		return j.runs[0]
	}
	return tasks.ID{}
}

// mayRemove reports whether an item is no longer protected at a time of Config.Clock. The run that ended last stands
// for a job with rounds, once no run of that job is open or protected.
func (s *Store) mayRemove(e *Item, now time.Duration) bool {
	j := s.retried[e.ID]
	if j == nil {
		return e.protectedUntil <= now && !s.isNeeded(e)
	}
	if len(j.ended) < len(j.runs) {
		return false
	}

	for _, other := range j.ended {
		endedLater := cmp.Or(cmp.Compare(other.EndedAt, e.EndedAt), other.ID.Compare(e.ID)) > 0
		if endedLater || other.protectedUntil > now || s.isNeeded(other) {
			return false
		}
	}
	return true
}

// removeJob removes an item that the caller has taken out of its queue, and the other runs of its job. The first run
// goes first: if the agent is killed meanwhile, no job is left with outdated results.
func (s *Store) removeJob(e *Item) {
	j := s.retried[e.ID]
	if j == nil {
		s.remove(e)
		return
	}

	slices.SortFunc(j.ended, func(a, b *Item) int { return a.ID.Compare(b.ID) })
	for _, run := range j.ended {
		q := s.queueOf(run)
		q.items = slices.DeleteFunc(q.items, func(other *Item) bool { return other == run })
		delete(s.retried, run.ID)
		s.remove(run)
	}
}

// IsRetried reports whether a run belongs to a job with rounds.
func (s *Store) IsRetried(run tasks.ID) bool { return s.retried[run] != nil }

// AddRound adds an accepted or restored run to its job. round may be nil. A round whose job was removed is a job
// by itself. isOpen reports whether a run is in the journal, and the Store is still to get it.
func (s *Store) AddRound(run tasks.ID, round *tasks.Round, isOpen func(tasks.ID) bool) {
	if round == nil || len(s.RunsOf(round.Job)) != round.Number {
		return
	}

	j := s.retried[round.Job]
	if j == nil {
		j = &retriedJob{runs: []tasks.ID{round.Job}}
		if first := s.FindEnded(round.Job); first != nil {
			j.ended = append(j.ended, first)
		} else if !isOpen(round.Job) {
			return
		}
		s.retried[round.Job] = j
	}

	j.runs = append(j.runs, run)
	s.retried[run] = j
	if isOpen(run) {
		return
	}

	if item := s.FindEnded(run); item != nil {
		j.ended = append(j.ended, item)
	}
}
