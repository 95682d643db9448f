package record

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestEndsKeepTheirCause(t *testing.T) {
	for name, o := range map[string]tasks.Outcome{
		"field":      {Code: tasks.Cancelled, Text: "any words", Cause: &tasks.Cause{Code: tasks.CauseHalted}},
		"older text": {Code: tasks.Exit, Text: "halted after 1 task ended"},
	} {
		result := &tasks.Result{State: tasks.StateCancelled, Outcome: o}
		if r, _, err := DecodeEnd(tasks.ID{}, EncodeEnd(result, 0)); err != nil || !r.Cause.Is(tasks.CauseHalted) {
			t.Errorf("%s: DecodeEnd = %+v, %v; want the cause", name, r, err)
		}
		if r, _, err := DecodeStoredEnd(tasks.ID{}, EncodeStoredEnd(result, 0)); err != nil || !r.Cause.Is(tasks.CauseHalted) {
			t.Errorf("%s: DecodeStoredEnd = %+v, %v; want the cause", name, r, err)
		}
	}
}
