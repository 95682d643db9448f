package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// admitNeedLocked returns an error if an agent that may take over the journal is older than the
// release that a job needs. Otherwise it raises m.need. Runs of a schedule aren't checked, because
// the schedule itself was.
func (m *Master) admitNeedLocked(o *tasks.Options, need release.Need) error {
	if need.Release > release.Any && !isOfSchedule(o) {
		if err := m.cfg.CheckNeed(need); err != nil {
			return refusal.Error(err.Error())
		}
	}

	m.need = m.need.Max(need)
	return nil
}

// admitSpecLocked checks that the keepers support a task that is being added to b, as
// admitNeedLocked does for a job. If the task needs a newer release, it raises the version of the
// run's record before the task is written.
func (b *Batch) admitSpecLocked(spec []byte) error {
	if !b.durable || b.sealed {
		return nil
	}
	need := wire.SpecNeed(spec)
	if need.Release <= b.stored.need.Release {
		return nil
	}

	if err := b.m.admitNeedLocked(b.Options, need); err != nil {
		return err
	}

	b.stored.need = need
	b.ledger.saveRun(b.Run)
	return nil
}

// Need returns the oldest release that can run all jobs that have been in the journal since the
// Master started.
func (m *Master) Need() release.Need {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.need
}

// ReleaseOf returns the oldest release that can read the job of a run, with its rounds. It is release.Any for release 3
// and earlier, and for a job that is not stored.
func (m *Master) ReleaseOf(run tasks.ID) (needed release.Number) {
	m.mu.Lock()
	runs := m.retention.RunsOf(run)
	m.mu.Unlock()

	for _, id := range runs {
		if value, err := m.cfg.Journal.Get(record.KindRun, id); err == nil {
			needed = max(needed, record.ReleaseOf(value))
		}
	}
	return needed
}
