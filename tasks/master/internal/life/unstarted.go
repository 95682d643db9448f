package life

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// AfterReturn returns the verdict for an attempt that never started, because its worker gave it
// back or never received it.
func AfterReturn(f Facts) Verdict {
	return Verdict{Reason: Returned, Uncounted: !f.Options.AtMostOnce()}
}

// AfterRejection returns the verdict for an offer that the worker rejected with the code c and the
// given text.
func AfterRejection(c tasks.Code, text string, f Facts) Verdict {
	v := AfterReturn(f)
	isLastChance := f.Rejects+1 >= MaxRejects

	switch {
	case c == tasks.Busy && !isLastChance:
		v.Reason = Declined
		return v
	case c == tasks.Draining:
		v.Reason = Draining
		return v
	}

	v.Reason = Refused
	v.Avoid = schedule.Refused
	if isLastWorker := isLastChance || !f.HasOtherWorker; isLastWorker && !f.HasRivals {
		v.Next = Fail
		v.Outcome = &tasks.Outcome{Code: tasks.Refused, Text: fmt.Sprintf("refused by %q: %s", f.Worker, text)}
	}
	return v
}
