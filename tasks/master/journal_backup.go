package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

// The tasks that are open in a backup may have run since. So the first master that starts from it holds the runs whose
// tasks must not start twice. A schedule of such runs only leaves out the times that have passed.

// BackupMark returns the record that tells a master that its journal is a backup.
func BackupMark() journal.Record {
	return journal.Record{Kind: record.KindChange, Value: record.Encode(&record.Change{})}
}

// readBackupMark notes whether the journal is a backup.
func (rs *restore) readBackupMark() {
	_, err := rs.Get(record.KindChange, tasks.ID{})
	rs.isBackup = err == nil
}

// preventRepetition changes an open run of a backup, so that none of its single attempts starts again.
func (rs *restore) preventRepetition(r *Run) {
	c := r.changeLocked()
	if !rs.isBackup || !r.Options.AtMostOnce() {
		return
	}

	if when := r.Options.Start; when != nil && when.Every != "" {
		c.Released = schedule.StampOf(rs.m.cfg.Now())
	} else {
		c.Held = true
		c.FromBackup = true
		rs.m.cfg.log().Warn("tasks: a job with -attempts 1 is held, because it may have run since the backup (see scagent status)", "run", r.id)
	}

	r.setChangeLocked(c)
	rs.m.need = rs.m.need.Max(release.Changes.Need())
	rs.backupChanges = append(rs.backupChanges, journal.Record{Kind: record.KindChange, ID: r.id, Value: record.Encode(&c)})
}

// removeBackupMark stores the changes of preventRepetition. The mark goes last, so that a crash leaves no run without its change.
func (rs *restore) removeBackupMark() {
	if !rs.isBackup {
		return
	}

	for part := range slices.Chunk(rs.backupChanges, 1000) {
		rs.m.write(part...)
	}
	rs.m.write(journal.Record{Kind: record.KindChange})
}
