package calls

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
)

// answerOf converts the status of a finished task to the reply for its call. It leaves ID unset.
func answerOf(t *api.TaskStatus) *reply {
	answer := &reply{
		Worker: t.Worker,
		Stdout: printed(t.Stdout, t.StdoutBase64, t.StdoutCutBytes),
		Stderr: printed(t.Stderr, t.StderrBase64, t.StderrCutBytes),
	}

	switch {
	case outcome.Cancelled(t):
		answer.Error = newFailure(reasonCancelled, "%s", outcome.FailureText(t))
	case t.Cause.Is(tasks.CauseTempLost), t.Cause.Is(tasks.CauseTempUnreachable):
		answer.Error = newFailure(reasonHeldLost, "%s", t.Error)
	case t.Reason == tasks.Failed && t.Kind == tasks.Python && bytes.HasPrefix(t.Result, []byte("[")): // the result describes the exception
		answer.Result = t.Result
	case outcome.ExitStatus(t) != cmdutil.ExitOK:
		answer.Error = newFailure(t.Reason.String(), "%s", outcome.FailureText(t))
	case t.Error != "": // the agent could not read a large value
		answer.Error = newFailure(reasonLost, "%s", t.Error)
	default:
		answer.Result = t.Result
	}
	return answer
}

// printed returns the output that the agent kept of one stream, which it sends either as text or as
// raw bytes. If cutBytes is positive, it appends a line that says how much is missing.
func printed(text *string, raw []byte, cutBytes int64) string {
	kept := string(raw)
	if text != nil {
		kept = *text
	}

	if cutBytes > 0 {
		kept += fmt.Sprintf("\nscagent: %d bytes are missing in the middle of this output\n", cutBytes)
	}
	return kept
}

// failLastCall replaces the reply's result with the error f. If the task ran a group of calls, only
// the last call fails, because the earlier ones have no files.
func (r *reply) failLastCall(kind tasks.Kind, f *failure) {
	var group []json.RawMessage
	if opaque.IsAnswer(kind, r.Result) && bytes.HasPrefix(r.Result, []byte("[[")) {
		json.Unmarshal(r.Result, &group) // if this fails, the whole group fails
	}

	if len(group) > 0 {
		group[len(group)-1], _ = json.Marshal(f) // can't fail: f contains only strings
		r.Result, _ = json.Marshal(group)
		return
	}

	r.Result = nil
	r.Held = nil
	r.Error = cmp.Or(r.Error, f)
}
