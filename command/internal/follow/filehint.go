package follow

import (
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// fileHinter writes the first outcome.FileHint of a job. It does not wait for the end, so the user can stop a long job.
type fileHinter struct {
	said       bool
	saidOfPath map[string]bool // by reason, because only some workers may endanger the real directory
}

// result is called for each result. howToKeep is Job.HowToKeep.
func (h *fileHinter) result(out *Streams, t *api.TaskStatus, howToKeep func(name string) string) {
	if why := t.Cause.OrZero().NoProjectPath; why != "" && !h.saidOfPath[why] {
		if h.saidOfPath == nil {
			h.saidOfPath = map[string]bool{}
		}
		h.saidOfPath[why] = true

		out.Note("%s", printable.Text(fmt.Sprintf("on %s the project has another path than here, so only relative paths work: %s", t.Worker, why)))
	}
	if h.said {
		return
	}

	if hint := outcome.FileHint(t, howToKeep); hint != "" {
		h.said = true
		out.Note("%s", hint)
	}
}
