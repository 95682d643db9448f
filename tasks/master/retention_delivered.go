package master

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Delivered returns the results that clients have received, for the budget of the disk.
func (m *Master) Delivered() budget.Surplus { return deliveredResults{m} }

type deliveredResults struct{ m *Master }

func (d deliveredResults) Bytes() int64       { return d.m.retention.DeliveredBytes(retention.AllParts()...) }
func (d deliveredResults) Free(n int64) int64 { return d.remove(n, retention.AllParts()...) }

func (d deliveredResults) Entries() []budget.Entry {
	return deliveredEntries(func(part retention.Part) int64 { return d.m.retention.DeliveredBytes(part) })
}
func (d deliveredResults) Clear() []budget.Entry {
	return deliveredEntries(func(part retention.Part) int64 { return d.remove(math.MaxInt64, part) })
}

// deliveredEntries names no job, because an id gives access to its job.
func deliveredEntries(bytesOf func(retention.Part) int64) (entries []budget.Entry) {
	add := func(part retention.Part, label string) {
		if bytes := bytesOf(part); bytes > 0 {
			entries = append(entries, budget.Entry{Kind: budget.Result, Label: label, Bytes: bytes, LastUse: time.Now()})
		}
	}

	add(retention.OwnersFiles, "delivered results")
	add(retention.Reusable, "results for -reuse")
	return entries
}

func (d deliveredResults) remove(n int64, parts ...retention.Part) (freed int64) {
	m := d.m
	m.mu.Lock()
	if !m.closed {
		freed = m.retention.GiveWay(n, parts...)
	}
	m.mu.Unlock()

	m.cfg.Contents.Settle()
	return freed
}

// replicatedJournal is a Journal whose files are on several disks.
type replicatedJournal interface {
	// LeastFreeBytes returns the free space of the fullest one. It does not block.
	LeastFreeBytes() int64

	FreeBytesOfMajority() int64
}

// keepRoomForJobs is called after a delivery. Delivered results give way before the journal has to refuse a job.
func (m *Master) keepRoomForJobs() {
	if j, isMeasured := m.cfg.Journal.(measuredJournal); isMeasured && m.Delivered().Bytes() > 0 {
		if missing := j.Shortage(nil, minRoom).Bytes; missing > 0 {
			m.Delivered().Free(missing)
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if !m.closed {
		m.keepRoomOnReplicasLocked()
	}
}

// keepRoomOnReplicasLocked leaves each replica as much free space as delivered results take. Replicas remove files too
// late for a write that needs the room.
func (m *Master) keepRoomOnReplicasLocked() {
	if j, isReplicated := m.cfg.Journal.(replicatedJournal); isReplicated {
		excess := m.Delivered().Bytes() - j.LeastFreeBytes()
		m.retention.GiveWay(excess/2, retention.AllParts()...)
	}
}

// readDeliveries restores the delivered files, and returns their runs.
func (rs *restore) readDeliveries() map[tasks.ID]bool {
	m := rs.m
	runs := map[tasks.ID]bool{}
	for id, value := range rs.Records(record.KindDelivery, tasks.ID{}) {
		var rec record.Delivery
		if err := record.Decode(value, &rec); err != nil {
			rs.keepUnread(value)
			continue
		}

		rec.Files = slices.DeleteFunc(rec.Files, func(f record.File) bool { return m.cfg.Contents.Gone(*f.Content()) })
		for _, f := range rec.Files {
			m.cfg.Contents.Hold(f.Content())
		}

		m.retention.RestoreDelivery(id, &rec)
		runs[rec.Run] = true
	}

	return runs
}

// removeOrphanedDeliveries removes the files of runs that an older release has removed. It follows the holds of all other
// files, which may have the same contents.
func (rs *restore) removeOrphanedDeliveries(runs map[tasks.ID]bool) {
	for run := range runs {
		if _, err := rs.Reader.Get(record.KindRun, run); errors.Is(err, journal.ErrNone) {
			rs.m.retention.DisposeAgain(run, retention.Removed)
		}
	}
}
