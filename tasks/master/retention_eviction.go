package master

import (
	"math"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/journal"
)

// maxLoggedIDs is the number of removed runs that one log message lists.
const maxLoggedIDs = 10

// measuredJournal is implemented by a Journal that can report how much space it has.
type measuredJournal interface {
	// Shortage returns how much space is missing to store rs and fileBytes of files. It is called
	// without the Master's lock.
	Shortage(rs []journal.Record, fileBytes int64) journal.Shortage
	// MaxRetainedBytes bounds the records of ended tasks. It must not block.
	MaxRetainedBytes() int64
}

// demand describes data that didn't fit on the disk.
type demand struct {
	records   []journal.Record
	fileBytes int64
	endBytes  int64 // size of the task results that are waiting to be written to the journal
	cause     error // the error with which the journal refused the records
	hasRun    bool  // the files are a task's results, so they may use the journal's reserve

	isUpperBound bool // the files may be smaller
}

// bytes returns the size of the data.
func (d demand) bytes() int64 {
	n := d.fileBytes + d.endBytes
	for _, r := range d.records {
		n += int64(recordBlocks(len(r.Value))) * blockBytes
	}
	return n
}

// estimatedShortage guesses the shortage for a journal that can't report its space. It assumes that
// removing records frees no space for files.
func (d demand) estimatedShortage() journal.Shortage {
	s := journal.Shortage{Bytes: d.bytes()}
	if d.fileBytes > 0 {
		s.MinValueBytes = math.MaxInt32
	}
	return s
}

// firstIDs formats up to maxLoggedIDs ids as a comma-separated list.
func firstIDs(ids []tasks.ID) string {
	var names []string
	for _, id := range ids[:min(len(ids), maxLoggedIDs)] {
		names = append(names, id.String())
	}
	if len(ids) > maxLoggedIDs {
		names = append(names, "...")
	}
	return strings.Join(names, ",")
}

// shortage returns what must be freed for a demand.
func (rm *room) shortage(d demand) journal.Shortage {
	j, measured := rm.m.cfg.Journal.(measuredJournal)
	if !measured {
		return d.estimatedShortage()
	}

	s := j.Shortage(d.records, d.fileBytes)
	writeFailed := d.fileBytes > 0 || fsutil.NoSpace(d.cause)
	switch {
	case d.endBytes > 0:
		// Removing records would have to wait behind the unwritten results, so only removing files
		// helps.
		isOnlySlow := !writeFailed && s.Bytes <= s.Reserved
		s.Exempt = s.Exempt || isOnlySlow
		s.Bytes = d.endBytes
		s.MinValueBytes = math.MaxInt32
	case d.hasRun && s.Bytes > s.Reserved:
		s.Bytes -= s.Reserved
	case s.Bytes == 0 && !writeFailed: // the journal hasn't noticed yet that there is space again
		s.Exempt = true
	case d.hasRun, s.Bytes == 0: // the free space doesn't explain the failure, as with a quota
		s.Bytes = d.bytes()
	}
	return s
}

// removeForLocked tries to relieve a shortage by removing data that the retention rules allow it to
// remove. It reports whether it removed anything.
func (rm *room) removeForLocked(d demand, s journal.Shortage) bool {
	m := rm.m
	if s.Exempt || time.Since(rm.removedAt) < s.Delay { // the space of the last removal may not be free yet
		return false
	}

	shortage := rules.Shortage{Bytes: s.Bytes, IsUpperBound: d.isUpperBound && s.Delay == 0, IsDivisible: d.endBytes > 0}
	relief := m.retention.MakeRoom(shortage, s.MinValueBytes)
	freed := relief.Freed
	if freed.Sum() == 0 {
		return false
	}
	rm.removedAt = time.Now()

	if bulk := freed.Sum() - freed.Delivered().Sum() - freed[rules.Records]; bulk > 0 {
		m.cfg.log().Warn("tasks: removed files or output of jobs, because the disk is full", "bytes", bulk)
	}
	if len(relief.Jobs) > 0 {
		m.cfg.log().Warn("tasks: removed ended jobs, because the disk is full",
			"jobs", len(relief.Jobs), "bytes", freed[rules.Records], "ids", firstIDs(relief.Jobs))
	}
	return true
}
