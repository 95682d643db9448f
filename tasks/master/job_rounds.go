package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// retryOf returns the first run of the job that run retries, or zero if run isn't a retry. The
// caller must not hold Master.mu.
func (m *Master) retryOf(run tasks.ID) tasks.ID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.retention.RetryOf(run)
}

// acceptRoundLocked adds r to its job if r is a retry round. If that job is the latest run of a
// schedule, the schedule waits for the job's result again.
func (m *Master) acceptRoundLocked(r *Run) {
	round := r.Options.Round
	if round == nil {
		return
	}
	m.retention.AddRound(r.id, round, m.isOpenLocked)

	s := m.store.run(round.Schedule)
	if s != nil && s.phase == life.RunPending && s.extra.start.LastRun == round.Job {
		s.extra.start.LastResult = ""
		s.extra.start.saveLocked()
		if s.keepsTimesLocked() {
			s.extra.start.times.ChangedLocked()
		}
	}
}

// isOpenLocked reports whether a run exists and hasn't yet been handed to the retention as ended.
func (m *Master) isOpenLocked(run tasks.ID) bool {
	if item := m.retention.Item(run); item != nil {
		return item.EndedAt == 0
	}
	r := m.store.run(run)
	return r != nil && !r.hasEndedLocked()
}

// roundSource adapts a Master to the rounds.Source interface.
type roundSource Master

func (m *roundSource) Task(id tasks.ID) (tasks.Result, error)       { return (*Master)(m).Task(id) }
func (m *roundSource) Submission(run tasks.ID) (*record.Run, error) { return m.archive.Submission(run) }
func (m *roundSource) Change(run tasks.ID) (record.Change, error)   { return m.archive.Change(run) }
