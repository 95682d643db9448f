package follow

import (
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// noticeWithoutWarning returns the notice of a task without the parts that warnOfSetup and noteOmission write.
func noticeWithoutWarning(t *api.TaskStatus) string {
	rest := strings.TrimSuffix(t.Notice, t.Cause.OrZero().SetupWarning)
	rest = strings.TrimPrefix(rest, t.Cause.OrZero().Omission)
	return strings.Trim(rest, "; ")
}

// warnOfSetup writes the first warning of a run about its setup.
func (s *Streams) warnOfSetup(t *api.TaskStatus) {
	if warning := t.Cause.OrZero().SetupWarning; warning != "" && !s.warned {
		s.warned = true
		s.Note("%s", printable.Text(warning))
	}
}
