package master

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// absentAge is how long a worker that left counts as missing.
const absentAge = 10 * time.Minute

// Missing is a worker that would have been a target of a submission if it had not failed or left.
type Missing struct {
	ID, Name string
	Left     bool // in an orderly way
	At       time.Time
}

// String returns one line such as "web2: not reached, left 40 s ago". For a worker that failed, it ends with
// the command that removes a host for good.
func (a Missing) String() string { return a.describe(time.Since(a.At), "ago") }

// Before is String for a run that has started at a given time, such as "web2: not reached, left 40 s before the start".
func (a Missing) Before(start time.Time) string {
	return a.describe(start.Sub(a.At), "before the start")
}

func (a Missing) describe(age time.Duration, relation string) string {
	how, hint := "failed", fmt.Sprintf(" (if it is gone for good: scagent force-leave %s)", tasks.QuoteWord(a.Name))
	if a.Left {
		how, hint = "left", ""
	}

	amount := fmt.Sprintf("%d s", int(age.Seconds()))
	if age >= 2*time.Minute {
		amount = fmt.Sprintf("%d min", int(age.Minutes()))
	}
	return fmt.Sprintf("%s: not reached, %s %s %s%s", a.Name, how, amount, relation, hint)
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

// withoutBound removes the workers that get a task all the same. That task waits for its worker, and has a result.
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

// joinMissing returns one line with all missing workers.
func joinMissing(missing []Missing) string {
	lines := make([]string, len(missing))
	for i, a := range missing {
		lines[i] = a.String()
	}
	return strings.Join(lines, "; ")
}
