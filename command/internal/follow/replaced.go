package follow

import (
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// noticeWithoutWarning returns the notice of a task without its last part, if warnOfReplaced writes that.
func noticeWithoutWarning(t *api.TaskStatus) string {
	rest := strings.TrimSuffix(t.Notice, t.Cause.OrZero().SetupWarning)
	return strings.TrimSuffix(rest, "; ")
}

// warnOfReplaced writes the first warning of a run about inputs that replace files of the setup.
func (s *Streams) warnOfReplaced(t *api.TaskStatus) {
	if warning := t.Cause.OrZero().SetupWarning; warning != "" && !s.replaced {
		s.replaced = true
		s.Note("%s", printable.Text(warning))
	}
}
