package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Tasks that are unfinished in a backup may have run since it was taken. So the first master that
// starts from a backup puts all at-most-once runs on hold. An at-most-once schedule only skips the
// times that have already passed.

// BackupMark returns the record that tells a master that its journal is a backup.
func BackupMark() journal.Record {
	return journal.Record{Kind: record.KindChange, Value: record.Encode(&record.Change{})}
}

// readBackupMark notes whether the journal is a backup.
func (rs *restore) readBackupMark() {
	_, err := rs.Get(record.KindChange, tasks.ID{})
	rs.isBackup = err == nil
}

// preventRepetition keeps an unfinished at-most-once run from starting tasks again after a backup
// was restored. It puts the run on hold, or makes a schedule skip the times that have passed.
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
	rs.backupChanges = append(rs.backupChanges, journal.Record{Kind: record.KindChange, ID: r.id, Value: record.Encode(&c)})
}

// removeBackupMark writes the changes that preventRepetition made, and then removes the backup
// mark. In this order, a crash can't leave a run without its change.
func (rs *restore) removeBackupMark() {
	if !rs.isBackup {
		return
	}

	for part := range slices.Chunk(rs.backupChanges, 1000) {
		rs.m.write(part...)
	}
	rs.m.write(journal.Record{Kind: record.KindChange})
}
