package master

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Delivered returns the results that clients have already received, as a surplus that the disk
// budget can free.
func (m *Master) Delivered() budget.Surplus { return deliveredResults{m} }

type deliveredResults struct{ m *Master }

func (d deliveredResults) Bytes() int64 { return d.m.retention.DeliveredStock().Delivered().Sum() }

func (d deliveredResults) Free(n int64) int64 {
	return d.remove(d.m.retention.DeliveredStock().Delivered().Take(n), tasks.RemovedForDisk).Sum()
}

func (d deliveredResults) Entries() []budget.Entry {
	return deliveredEntries(d.m.retention.DeliveredStock())
}

func (d deliveredResults) Clear() []budget.Entry {
	listed := rules.Stock{rules.OwnersFiles: math.MaxInt64, rules.Reusable: math.MaxInt64, rules.Listed: math.MaxInt64}
	return deliveredEntries(d.remove(listed, tasks.RemovedOnRequest))
}

// deliveredEntries describes the delivered results for the disk budget. The entries contain no job
// ids, because an id grants access to its job.
func deliveredEntries(stock rules.Stock) (entries []budget.Entry) {
	add := func(bytes int64, label string) {
		if bytes > 0 {
			entries = append(entries, budget.Entry{Kind: budget.Result, Label: label, Bytes: bytes, LastUse: time.Now()})
		}
	}

	add(stock[rules.OwnersFiles], "delivered results")
	add(stock[rules.Reusable]+stock[rules.Listed], "results for -reuse")
	return entries
}

func (d deliveredResults) remove(wanted rules.Stock, why tasks.RemovalReason) (freed rules.Stock) {
	m := d.m
	m.mu.Lock()
	if !m.closed {
		freed = m.retention.RemoveBulk(wanted, why)
	}
	m.mu.Unlock()

	m.cfg.Contents.Settle()
	return freed
}

// replicatedJournal is a Journal whose files are on several disks.
type replicatedJournal interface {
	// LeastFreeBytes returns the free space on the fullest disk. It does not block.
	LeastFreeBytes() int64

	FreeBytesOfMajority() int64
}

// keepRoomForJobs removes delivered results if space is short, so that the journal needn't refuse
// new jobs. It is called after each delivery.
func (m *Master) keepRoomForJobs() {
	if j, isMeasured := m.cfg.Journal.(measuredJournal); isMeasured && m.Delivered().Bytes() > 0 {
		if missing := j.Shortage(nil, rules.Step).Bytes; missing > 0 {
			m.Delivered().Free(missing)
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if !m.closed {
		m.keepRoomOnReplicasLocked()
	}
}

func (m *Master) keepRoomOnReplicasLocked() {
	if j, isReplicated := m.cfg.Journal.(replicatedJournal); isReplicated {
		m.retention.RemoveBulk(rules.ForReplicas(m.retention.DeliveredStock(), j.LeastFreeBytes()), tasks.RemovedForDisk)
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

// removeOrphanedRemains removes the files and notes of runs that are gone. Call
// it after all other files are held, because they may share blobs with these.
func (rs *restore) removeOrphanedRemains(runs map[tasks.ID]bool) {
	for run := range runs {
		if _, err := rs.Reader.Get(record.KindRun, run); errors.Is(err, journal.ErrNone) {
			rs.m.retention.RemoveRemains(run)
		}
	}
}
