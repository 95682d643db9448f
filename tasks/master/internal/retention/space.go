package retention

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
)

// Relief reports what MakeRoom removed to free disk space.
type Relief struct {
	Freed rules.Stock
	Jobs  []tasks.ID // the jobs whose records were removed
}

// MakeRoom removes data to relieve a shortage of disk space, but only if that is enough to help.
// Removing a run's records is assumed to free space only if they average more than minValueBytes
// per task.
func (s *Store) MakeRoom(shortage rules.Shortage, minValueBytes int) (r Relief) {
	s.setStandings()
	wanted := rules.ForShortage(s.stockForDisk(minValueBytes), shortage)
	r.Freed = s.RemoveBulk(wanted, tasks.RemovedForDisk)

	going := map[*Item]tasks.RemovalReason{}
	for _, hasFailed := range []bool{false, true} {
		for e, job := range s.jobs {
			if r.Freed[rules.Records] >= wanted[rules.Records] {
				break
			}

			if gain := s.gainOfRecords(e, minValueBytes); gain > 0 && job.HasFailed == hasFailed {
				going[e] = tasks.RemovedForDisk
				r.Freed[rules.Records] += gain
				r.Jobs = append(r.Jobs, e.ID)
			}
		}
	}

	s.removeJobs(going)
	return r
}

func (s *Store) stockForDisk(minValueBytes int) rules.Stock {
	stock := s.Usage().Stock
	stock[rules.Unclaimed] = 0

	for _, e := range s.ended {
		switch {
		case s.isSpare(e):
			stock[rules.Spare] += e.OutputBytes()
		case s.isUnclaimed(e, tasks.RemovedForDisk):
			stock[rules.Unclaimed] += e.bulkBytes()
		}
	}
	for e := range s.jobs {
		stock[rules.Records] += s.gainOfRecords(e, minValueBytes)
	}
	return stock
}

// gainOfRecords estimates how many bytes removing the records of e's job would free. It counts only
// runs whose records average more than minValueBytes per task.
func (s *Store) gainOfRecords(e *Item, minValueBytes int) (n int64) {
	if e.standing == rules.Protected {
		return 0
	}

	for _, run := range s.itemsOfJob(e) {
		count := int64(len(run.Tasks) + len(run.Blocks)*record.BlockTasks)
		if run.recordBytes > count*int64(minValueBytes) {
			n += run.recordBytes
		}
	}
	return n
}

// Unfetched returns the size in bytes of each job whose files are waiting to be fetched. The runs
// of a schedule are added up under the schedule's id.
func (s *Store) Unfetched() map[tasks.ID]int64 {
	sizes := map[tasks.ID]int64{}
	for _, e := range s.byID {
		if e.Unfetched {
			sizes[cmp.Or(e.Schedule, s.RetryOf(e.ID), e.ID)] += e.Bytes
		}
	}
	return sizes
}
