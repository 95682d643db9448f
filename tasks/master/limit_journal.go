package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/limits"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// After a restart, the number of running tasks under a limit is rebuilt from the attempt records.
// Recent starts under a rate limit need records of their own.

// limitHost implements limits.Host. Master.mu guards it.
type limitHost Master

func (h *limitHost) After(d time.Duration, f func()) { (*Master)(h).after(d, f) }

func (h *limitHost) Store(s limits.Start) tasks.ID {
	m := (*Master)(h)
	id := m.ids.Next()
	rec := record.LimitStart{Name: s.Rate.Name, N: s.Rate.N, Per: s.Rate.Per, At: schedule.StampOf(m.cfg.Now())}

	m.write(journal.Record{Kind: record.KindLimitStart, ID: id, Value: record.Encode(&rec)})
	return id
}

func (h *limitHost) Forget(id tasks.ID) {
	(*Master)(h).write(journal.Record{Kind: record.KindLimitStart, ID: id})
}

// readLimitStarts restores the recent starts that may still count against rate limits.
func (rs *restore) readLimitStarts() {
	m := rs.m
	for id, value := range rs.Records(record.KindLimitStart, tasks.ID{}) {
		m.ids.Past(id)

		var rec record.LimitStart
		if err := record.Decode(value, &rec); err != nil {
			m.cfg.log().Warn("tasks: a start under a rate limit cannot be read, and no longer counts", "err", err)
			rs.keepUnread(value)
			continue
		}

		age := max(0, m.cfg.Now().Sub(rec.At.Time())) // this clock may be behind the one that stored it
		m.limits.Restore(id, limits.Start{Rate: tasks.Limit{Name: rec.Name, N: rec.N, Per: rec.Per}, At: time.Now().Add(-age)})
	}
}
