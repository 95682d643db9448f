package retention

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
)

// retriedJob lists the runs of a job that was retried.
type retriedJob struct {
	runs []tasks.ID // the first run, then the rounds in their order

	// ended lists the runs that have ended and were added to the Store. They are removed together,
	// because removing only one would change the job's results.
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

// isOpen reports whether a run of the job has not ended. j may be nil.
func (j *retriedJob) isOpen() bool { return j != nil && len(j.ended) < len(j.runs) }

// shareStanding gives all ended runs the highest of their standings.
func (j *retriedJob) shareStanding() {
	standing := rules.Expired
	if j.isOpen() {
		standing = rules.Protected
	}

	for _, run := range j.ended {
		standing = max(standing, run.standing)
	}
	for _, run := range j.ended {
		run.standing = standing
	}
}

// itemsOfJob returns the ended runs of the job that an item belongs to.
func (s *Store) itemsOfJob(e *Item) []*Item {
	if j := s.retried[e.ID]; j != nil {
		return j.ended
	}
	return []*Item{e}
}

// IsRetried reports whether a run belongs to a job with rounds.
func (s *Store) IsRetried(run tasks.ID) bool { return s.retried[run] != nil }

// AddRound links a newly accepted or restored run to the job that it retries. It does nothing if
// round is nil. If that job was removed, the run counts as a job of its own. isOpen must report
// whether a run is in the journal but hasn't been added to the Store yet.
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
