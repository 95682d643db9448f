package worker

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestPrecedenceOfStopCauses(t *testing.T) {
	const killed, graceful = true, false

	events := map[string]struct {
		cause  stopCause
		reason tasks.StopReason
	}{
		"cancel":      {byCancel, tasks.StopCancel},
		"interrupt":   {byCancel, tasks.StopInterrupt},
		"kill":        {byCancel, tasks.StopKill},
		"superfluous": {byCancel, tasks.StopSuperfluous},
		"timeout":     {byTimeout, tasks.StopTimeout},
		"move":        {byMove, tasks.StopSuperfluous},
		"give-up":     {byGiveUp, tasks.StopSuperfluous},
		"drop":        {byDrop, tasks.StopSuperfluous},
		"expel":       {byDrop, tasks.StopKill},
		"shutdown":    {byShutdown, tasks.StopCancel},
		"vacate":      {byVacate, tasks.StopCancel},
		"close":       {byClose, tasks.StopKill},
	}

	for sequence, want := range map[string]stop{
		"cancel cancel":        {byCancel, tasks.StopCancel, graceful, sendOutcome},
		"interrupt shutdown":   {byCancel, tasks.StopInterrupt, graceful, sendOutcome},
		"timeout kill":         {byTimeout, tasks.StopTimeout, killed, sendOutcome},
		"move cancel":          {byMove, tasks.StopSuperfluous, graceful, sendOutcome},
		"vacate shutdown":      {byVacate, tasks.StopCancel, graceful, sendOutcome},
		"vacate cancel":        {byCancelAfterVacate, tasks.StopCancel, graceful, sendOutcome},
		"shutdown interrupt":   {byCancel, tasks.StopCancel, graceful, sendOutcome},
		"shutdown superfluous": {byShutdown, tasks.StopCancel, graceful, sendOutcome},

		"shutdown give-up": {byShutdown, tasks.StopCancel, graceful, sendCopies},
		"give-up expel":    {byGiveUp, tasks.StopSuperfluous, killed, dropCopies},
		"drop give-up":     {byDrop, tasks.StopSuperfluous, graceful, dropOutcome},

		"close":                        {byClose, tasks.StopKill, killed, sendOutcome},
		"close drop":                   {byClose, tasks.StopKill, killed, dropOutcome},
		"timeout close":                {byTimeout, tasks.StopTimeout, killed, dropOutcome},
		"vacate close":                 {byVacate, tasks.StopCancel, killed, sendOutcome},
		"vacate cancel close":          {byCancelAfterVacate, tasks.StopCancel, killed, dropOutcome},
		"shutdown drop close":          {byShutdown, tasks.StopCancel, killed, sendOutcome},
		"shutdown give-up expel close": {byShutdown, tasks.StopCancel, killed, sendCopies},
	} {
		var got stop
		for name := range strings.FieldsSeq(sequence) {
			got.add(events[name].cause, events[name].reason)
		}

		if got != want {
			t.Errorf("stop after %q = %+v, want %+v", sequence, got, want)
		}
	}
}
