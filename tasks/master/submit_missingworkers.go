package master

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// absentAge is how long a worker that left counts as missing.
const absentAge = 10 * time.Minute

// Missing is a worker that would have been a target of a submission if it had not failed or left.
type Missing struct {
	ID, Name string
	Left     bool // it left in an orderly way, rather than failing
	At       time.Time
}

// String returns one line such as "web2 is down (left 40 s ago)". For a worker that failed, it ends with
// the command that removes a host for good.
func (a Missing) String() string {
	return fmt.Sprintf("%s is down (%s ago)%s", a.Name, a.departure(time.Since(a.At)), a.hint())
}

// Before is like String, but gives the time relative to a run's start, as in "web2 was down (left
// 40 s before the start)".
func (a Missing) Before(start time.Time) string {
	return fmt.Sprintf("%s was down (%s before the start)%s", a.Name, a.departure(start.Sub(a.At)), a.hint())
}

// departure says how the worker went missing, as in "failed 40 s".
func (a Missing) departure(age time.Duration) string {
	how := "failed"
	if a.Left {
		how = "left"
	}

	if age >= 2*time.Minute {
		return fmt.Sprintf("%s %d min", how, int(age.Minutes()))
	}
	return fmt.Sprintf("%s %d s", how, int(age.Seconds()))
}

// hint says how to remove a worker that has failed. It is empty for one that has left.
func (a Missing) hint() string {
	if a.Left {
		return ""
	}
	return fmt.Sprintf("; hint: if %s is gone for good, remove it with: scagent force-leave %s", a.Name, tasks.QuoteWord(a.Name))
}

// MissingAtStart returns the workers that were missing when a run with a Start selected its workers, and that time.
// It returns none for other runs, and before that time.
func (r *Run) MissingAtStart() (missing []Missing, start time.Time, err error) {
	if r.Options.Start == nil {
		return nil, time.Time{}, nil
	}

	rec, err := r.loadStartRecord()
	for _, a := range rec.Missing {
		missing = append(missing, Missing(a))
	}
	return missing, rec.Selected.Time(), err
}

// missingRecords returns missing workers in the form that the journal stores.
func missingRecords(missing []Missing) (records []record.Missing) {
	for _, a := range missing {
		records = append(records, record.Missing(a))
	}
	return records
}

// withoutBound removes the workers in bound from missing. They get a task anyway, which waits for
// its worker and has its own result.
func withoutBound(missing []Missing, bound []*schedule.Worker) []Missing {
	if len(missing) == 0 {
		return missing
	}

	isBound := make(map[string]bool, len(bound))
	for _, w := range bound {
		isBound[w.ID] = true
	}
	return slices.DeleteFunc(missing, func(a Missing) bool { return isBound[a.ID] })
}

// missing reports whether w is no longer a member, and counts as missing: as long as the pool lists it as failed, or
// for absentAge after it left.
func (w *worker) missing() bool {
	switch {
	case w.goneAt.IsZero():
		return false
	case w.left:
		return time.Since(w.goneAt) <= absentAge
	}
	return w.m.cfg.Failed(w.ID)
}

// errMissing returns the error for a submission that expects all workers while some are missing.
func errMissing(missing []Missing) error {
	var names, departures []string
	hint := ""
	for _, a := range missing {
		names = append(names, a.Name)
		departures = append(departures, fmt.Sprintf("%s %s ago", a.Name, a.departure(time.Since(a.At))))
		hint = cmp.Or(hint, a.hint())
	}

	return wording.NoMatch("all workers are expected, but %s %s down; note: %s%s",
		strings.Join(names, ", "), phrase.Plural(len(names), "is", "are"), strings.Join(departures, ", "), hint)
}
