package retention

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
)

// Review removes what exceeds the limits.
func (s *Store) Review() {
	s.unreviewed = 0
	s.setStandings()
	s.removeJobs(rules.RecordsToRemove(s.Limits(), s.jobs))

	var overdue []*Item
	s.unclaimedBytes = 0
	for _, e := range s.ended {
		if s.isUnclaimed(e, tasks.RemovedForBytes) {
			s.unclaimedBytes += e.bulkBytes()
		}
		if e.standing == rules.Overdue && !e.isOverdue {
			overdue = append(overdue, e)
		}
		e.isOverdue = e.standing == rules.Overdue
	}

	s.endOldPromises()
	s.RemoveBulk(s.Limits().Excess(s.Usage()), tasks.RemovedForBytes)
	s.limitNumberOf(rules.Reusable)
	s.limitNumberOf(rules.Listed)

	if len(overdue) > 0 {
		s.cfg.Owner.Overdue(overdue)
	}
}

func (s *Store) factsOf(e *Item, now time.Duration) rules.Run {
	return rules.Run{
		Age:         now - e.EndedAt,
		IsInUse:     e.hasClient || s.isNeeded(e),
		IsLastRun:   !e.Schedule.IsZero() && s.cfg.Owner.IsLastRun(e),
		HasFiles:    e.hasWantedFiles(),
		SinceClient: now - e.clientLeftAt,
		IsUnfetched: e.Unfetched || s.awaitsOwner(e),
		HasOutput:   e.HasOutput,
	}
}

// setStandings gives each item the standing of its job.
func (s *Store) setStandings() {
	now := s.cfg.Clock.Now()
	for _, e := range s.ended {
		e.standing = s.limits.StandingOf(s.factsOf(e, now))
	}

	for run, j := range s.retried {
		if run == j.runs[0] {
			j.shareStanding()
		}
	}
}

// jobs yields the ended jobs, oldest first. A retried job is represented by the item of the run
// that ended last.
func (s *Store) jobs(yield func(*Item, rules.Job) bool) {
	for i, e := range s.ended {
		runs := s.ended[i : i+1]
		if j := s.retried[e.ID]; j != nil {
			runs = j.ended
		}
		if e != runs[len(runs)-1] {
			continue
		}

		job := rules.Job{Standing: e.standing, HasFailed: e.HasFailed, IsNewest: s.isNewest(e)}
		for _, run := range runs {
			job.Tasks += run.taskCount()
			job.Bytes += run.recordBytes
		}
		if !yield(e, job) {
			return
		}
	}
}

func (s *Store) isNewest(e *Item) bool { return e == s.ended[len(s.ended)-1] }

// Usage returns the bytes that count against the size limit. Its Stock omits rules.Spare and
// rules.Records, whose bytes are included in Jobs.
func (s *Store) Usage() rules.Usage {
	u := rules.Usage{Stock: s.DeliveredStock(), Jobs: s.size.Bytes}
	for e := range s.open {
		u.Jobs += e.Bytes
	}

	u.Stock[rules.Unclaimed] = s.unclaimedBytes
	u.Stock[rules.UnreadOutput] = s.cfg.Owner.OutputBytes() - u.Stock[rules.ReadOutput]
	return u
}

// IsOverdue reports whether a run is past the age limit, and is kept only so that its output can
// still be read.
func (s *Store) IsOverdue(run tasks.ID) bool { return s.byID[run] != nil && s.byID[run].isOverdue }

// KeyTimeLeft returns how much longer the key of e's job would stay valid if the job were removed
// now.
func (s *Store) KeyTimeLeft(e *Item) (left time.Duration) {
	for _, run := range s.itemsOfJob(e) {
		left = max(left, s.limits.KeyTimeLeft(s.factsOf(run, s.cfg.Clock.Now())))
	}
	return left
}
