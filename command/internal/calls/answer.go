package calls

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
)

// answerOf returns the answer for a task that has ended, without the id.
func (s *session) answerOf(ctx context.Context, t *api.TaskStatus) *reply {
	answer := &reply{
		Worker: t.Worker,
		Stdout: printed(t.Stdout, t.StdoutBase64, t.StdoutCutBytes),
		Stderr: printed(t.Stderr, t.StderrBase64, t.StderrCutBytes),
	}

	switch {
	case outcome.Cancelled(t):
		answer.Error = newFailure(reasonCancelled, "%s", outcome.FailureText(t))
	case outcome.ExitStatus(t) != cmdutil.ExitOK:
		answer.Error = newFailure(t.Reason.String(), "%s", outcome.FailureText(t))
	case len(t.Outputs) == 1 && t.Outputs[0].Name == t.Kind.ValueName():
		value, err := s.fetchValue(ctx, t)
		if err != nil {
			answer.Error = newFailure(reasonLost, "read the result: %v", err)
		}
		answer.Result = value
	default:
		answer.Result = t.Result
	}
	return answer
}

// printed returns the kept part of a stream, which the agent sends as text or as bytes.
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

// fetchValue returns a value that has travelled as a file, and lets the agent remove it.
func (s *session) fetchValue(ctx context.Context, t *api.TaskStatus) (json.RawMessage, error) {
	file, err := s.client.GetFile(ctx, t.ID, t.Outputs[0].Blob)
	if err != nil {
		return nil, err
	}
	defer s.client.DropOutputs(ctx, t.ID) // after an error, the file expires with the job
	defer file.Close()

	value, err := io.ReadAll(io.LimitReader(file, tasks.MaxLargeValueBytes))
	if err != nil {
		return nil, err
	}
	if !json.Valid(value) {
		return nil, errors.New("it is not JSON")
	}
	return value, nil
}
