package follow

import (
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/internal/printable"
	"github.com/scagent/scagent/tasks"
)

// cutReplaced splits the text of a task before the warning that begins with tasks.ReplacedText, if it has one.
func cutReplaced(text string) (rest, warning string) {
	if strings.HasPrefix(text, tasks.ReplacedText) {
		return "", text
	}
	if rest, after, found := strings.Cut(text, "; "+tasks.ReplacedText); found {
		return rest, tasks.ReplacedText + after
	}
	return text, ""
}

// warnOfReplaced writes the first warning of a run about inputs that replace files of the setup.
func (s *Streams) warnOfReplaced(t *api.TaskStatus) {
	text := t.Notice
	if t.Reason == tasks.Exit || t.Reason == tasks.Signalled {
		text = t.Error
	}

	if _, warning := cutReplaced(text); warning != "" && !s.replaced {
		s.replaced = true
		s.Note("%s", printable.Text(warning))
	}
}
