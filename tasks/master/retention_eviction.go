package master

import (
	"math"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention"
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
}

// bytes returns the size of the data.
func (d demand) bytes() int64 {
	n := d.fileBytes + d.endBytes
	for _, r := range d.records {
		n += int64(recordBlocks(len(r.Value))) * blockBytes
	}
	return n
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
		return journal.Shortage{Bytes: d.bytes()}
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

// removeForLocked removes ended runs if that ends a shortage, and reports whether it did. With partial, it also
// removes them if they free less than is missing.
func (rm *room) removeForLocked(s journal.Shortage, partial bool) bool {
	m := rm.m
	if !rm.mayRemoveLocked(s) {
		return false
	}
	removable := m.retention.RemovableBytes(s.MinValueBytes)
	if removable == 0 || removable < s.Bytes && !partial {
		return false
	}

	ids, freed := m.retention.Evict(max(s.Bytes, minRoom, m.retention.Size().Bytes/8), s.MinValueBytes)
	rm.removedAt = time.Now()
	m.cfg.log().Warn("tasks: removed ended jobs, because the disk is full",
		"jobs", len(ids), "bytes", freed, "missing_bytes", s.Bytes, "ids", firstIDs(ids))
	return true
}

// mayRemoveLocked reports whether a removal can help now. The space of the last one may not be free yet.
func (rm *room) mayRemoveLocked(s journal.Shortage) bool {
	return !s.Exempt && time.Since(rm.removedAt) >= s.Delay
}

// dropSpareLocked removes fetched files, the oldest first, if that ends a shortage. It reports whether it did.
func (rm *room) dropSpareLocked(short journal.Shortage) bool {
	if !rm.mayRemoveLocked(short) {
		return false
	}

	ids, bytes := rm.m.retention.DropSpare(short.Bytes, short.MinValueBytes)
	if bytes == 0 {
		return false
	}
	rm.removedAt = time.Now()
	rm.m.cfg.log().Warn("tasks: removed fetched files, because the disk is full", "bytes", bytes, "ids", firstIDs(ids))
	return true
}

// dropDeliveredLocked removes delivered results, and reports whether it did.
func (rm *room) dropDeliveredLocked(s journal.Shortage) bool {
	if !rm.mayRemoveLocked(s) {
		return false
	}

	wanted := max(s.Bytes, 1)
	if s.Delay == 0 { // an upload of unknown size asks for its limit, and asks again
		wanted = min(wanted, maxReclaim)
	}

	if freed := rm.m.retention.GiveWay(wanted, retention.AllParts()...); freed == 0 {
		return rm.m.retention.TrimDeliveredValues(0, retention.Removed)
	}

	rm.removedAt = time.Now()
	return true
}

// dropOutputLocked removes unread transcripts if that can end a shortage, and reports whether it did.
func (rm *room) dropOutputLocked(s journal.Shortage) bool {
	m := rm.m
	if m.transcripts.bytes == 0 || !rm.mayRemoveLocked(s) {
		return false
	}
	if m.transcripts.bytes+m.retention.RemovableBytes(s.MinValueBytes) < s.Bytes {
		return false
	}

	freed := m.dropTranscriptsLocked(max(s.Bytes, minRoom), func(*transcript) bool { return true })
	rm.removedAt = time.Now()
	m.cfg.log().Warn("tasks: removed the middle of long outputs, because the disk is full", "bytes", freed)
	return freed > 0
}
