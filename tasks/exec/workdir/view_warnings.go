package workdir

import (
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Warn records a warning about the prepared files, unless it is empty. Call it only on a Dir that
// RunIn created.
func (d *Dir) Warn(warning string) {
	if warning != "" {
		d.view.warnings = append(d.view.warnings, warning)
	}
}

// WithWarnings adds the warnings of d to the outcome of a program or a call that has ended by itself.
func (d *Dir) WithWarnings(out tasks.Outcome) tasks.Outcome {
	if d.view == nil || len(d.view.warnings) == 0 {
		return out
	}

	hasEndedItself := out.Code == tasks.OK || out.Code == tasks.Exit || out.Code == tasks.Signalled
	if !hasEndedItself || out.Cause.Is(tasks.CauseOutOfMemory) {
		return out
	}

	cause := out.Cause.OrZero()
	cause.SetupWarning = strings.Join(d.view.warnings, "; ")
	out.Cause = &cause
	out.Text = strings.TrimPrefix(out.Text+"; "+cause.SetupWarning, "; ")
	return out
}
