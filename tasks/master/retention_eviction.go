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

// maxLoggedIDs is how many removed runs one line of the log names.
const maxLoggedIDs = 10

// measuredJournal is a Journal that knows its space.
type measuredJournal interface {
	// Shortage returns what is missing for records and files. It is called without the lock of the master.
	Shortage(rs []journal.Record, fileBytes int64) journal.Shortage
	// MaxRetainedBytes bounds the records of ended tasks. It must not block.
	MaxRetainedBytes() int64
}

// demand describes data that has not fit on the disk.
type demand struct {
	records   []journal.Record
	fileBytes int64
	endBytes  int64 // of the ends of tasks, which wait in the journal
	cause     error // with which the journal has refused the records
	hasRun    bool  // the files are results, which may use the reserve of the journal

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

// estimatedShortage is for a journal that does not know its space. Its records are assumed to free none for files.
func (d demand) estimatedShortage() journal.Shortage {
	s := journal.Shortage{Bytes: d.bytes()}
	if d.fileBytes > 0 {
		s.MinValueBytes = math.MaxInt32
	}
	return s
}

// firstIDs returns the first of some ids, with commas between them.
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
		// Removals of records would wait behind the ends, so only files help.
		isOnlySlow := !writeFailed && s.Bytes <= s.Reserved
		s.Exempt = s.Exempt || isOnlySlow
		s.Bytes = d.endBytes
		s.MinValueBytes = math.MaxInt32
	case d.hasRun && s.Bytes > s.Reserved:
		s.Bytes -= s.Reserved
	case s.Bytes == 0 && !writeFailed: // the journal has not noticed yet that there is room again
		s.Exempt = true
	case d.hasRun, s.Bytes == 0: // the free space does not show the cause, such as a quota
		s.Bytes = d.bytes()
	}
	return s
}

// removeForLocked removes what the rules allow for a shortage, and reports whether there was any.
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
