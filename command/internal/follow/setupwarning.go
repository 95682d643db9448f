package follow

import (
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// noticeWithoutWarning returns the notice of a task without its last part, if warnOfSetup writes that.
func noticeWithoutWarning(t *api.TaskStatus) string {
	rest := strings.TrimSuffix(t.Notice, t.Cause.OrZero().SetupWarning)
	return strings.TrimSuffix(rest, "; ")
}

// warnOfSetup writes the first warning of a run about its setup.
func (s *Streams) warnOfSetup(t *api.TaskStatus) {
	if warning := t.Cause.OrZero().SetupWarning; warning != "" && !s.warned {
		s.warned = true
		s.Note("%s", printable.Text(warning))
	}
}
