package master

import (
	"strings"

	"github.com/scagent/scagent/tasks"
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

// removableBytes returns how many bytes the removal of all unprotected items frees, see freedBy.
func (s *retention) removableBytes(minValueBytes int) (n int64) {
	now := s.cfg.Clock.Now()
	for _, q := range []*retainedQueue{&s.good, &s.failed} {
		for _, e := range q.items {
			if s.mayRemove(e, now) {
				n += s.freedBy(e, minValueBytes)
			}
		}
	}
	return n
}

// freedBy estimates how many bytes removeJob frees. The records of a run count only if those of its average task are
// longer than minValueBytes.
func (s *retention) freedBy(e *retainedItem, minValueBytes int) (n int64) {
	runs := []*retainedItem{e}
	if j := s.m.retried[e.id]; j != nil {
		runs = j.ended
	}

	for _, run := range runs {
		n += run.bytes
		count := int64(len(run.tasks) + len(run.blocks)*blockTasks)
		if run.recordBytes <= count*int64(minValueBytes) {
			n -= run.recordBytes
		}
	}
	return n
}
