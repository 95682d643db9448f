package process

import (
	"context"
	"errors"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestOutcomes(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(&tasks.StopError{Reason: tasks.StopTimeout, After: 5e9})
	for _, c := range []struct {
		ex   Exit
		code tasks.Code
		text string
	}{
		{Exit{}, tasks.OK, ""},
		{Exit{Status: 7}, tasks.Exit, "exit status 7"},
		{Exit{Signal: "SIGSEGV"}, tasks.Signalled, "killed by SIGSEGV"},
		{Exit{Signal: "SIGKILL", Stopped: tasks.StopTimeout}, tasks.Timeout, "timed out after 5s"},
		{Exit{Stopped: tasks.StopCancel}, tasks.Cancelled, "stopped: cancel"},
		{Exit{Stopped: tasks.StopKill, NotStarted: true}, tasks.Cancelled, "stopped: kill before it started"},
	} {
		if out := c.ex.Outcome(ctx); out.Code != c.code || out.Text != c.text || out.Signal != c.ex.Signal {
			t.Errorf("%+v: %v %q, want %v %q", c.ex, out.Code, out.Text, c.code, c.text)
		}
	}
	if out := Failure(ctx, context.Cause(ctx)); out.Code != tasks.Timeout {
		t.Errorf("Failure of an ended context = %+v", out)
	}
	if out := Failure(t.Context(), errors.New("x")); out.Code != tasks.Internal || out.Text != "x" {
		t.Errorf("Failure = %+v", out)
	}
	if out := Failure(ctx, &Error{Code: tasks.NotFound, Text: "y"}); out.Code != tasks.NotFound || out.Exit != 127 || out.Text != "y" {
		t.Errorf("Failure = %+v", out)
	}
}
