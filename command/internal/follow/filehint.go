package follow

import (
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/outcome"
)

// fileHinter writes the first outcome.FileHint of a job. It does not wait for the end, so the user can stop a long job.
type fileHinter struct {
	said       bool
	hasPrinted bool // the result of the job is its output, so its files are scratch
}

func (h *fileHinter) event(out *Streams, e *api.StreamEvent) {
	h.hasPrinted = h.hasPrinted || hasStdout(e)
	if h.said || e.Result == nil {
		return
	}

	isScratch := h.hasPrinted && e.Result.Cause.OrZero().DiscardedFile != ""
	if hint := outcome.FileHint(e.Result); hint != "" && !isScratch {
		h.said = true
		out.Note("%s", hint)
	}
}

func hasStdout(e *api.StreamEvent) bool {
	if t := e.Result; t != nil {
		return len(t.StdoutBase64) > 0 || t.Stdout != nil && *t.Stdout != ""
	}
	return e.Type == api.StreamOutput && e.Stream == Stdout
}
