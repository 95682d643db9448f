package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
)

// setAttempt reads -attempt.
func (o *LogsOptions) setAttempt(s string) error {
	n, err := strconv.ParseUint(s, 10, 32)
	if err != nil || n == 0 {
		return errors.New("expected an attempt number, starting at 1; hint: list a task's attempts with: scagent status ID")
	}

	o.attempt = uint32(n)
	return nil
}

// opener returns the client method that opens the event stream for logs, which depends on -f and
// -attempt.
func (o *LogsOptions) opener(cl *client.Client) func(context.Context, tasks.ID) (*client.Stream, error) {
	switch {
	case o.follow:
		return cl.FollowRun
	case o.attempt == 0:
		return cl.PeekRun
	}
	return func(ctx context.Context, id tasks.ID) (*client.Stream, error) {
		return cl.PeekAttempt(ctx, id, o.attempt)
	}
}

// otherOutputCommand returns the logs command that prints the output of the attempt found by
// lastWithOutput, or "" if there is no such attempt.
func otherOutputCommand(t *api.TaskStatus) string {
	if n := lastWithOutput(t); n > 0 {
		return fmt.Sprintf("scagent logs -attempt %d %s", n, t.ID.Short())
	}
	return ""
}

// otherAttemptText describes the attempt found by lastWithOutput. It is normally "an earlier
// attempt", but "a later attempt" if an older attempt produced the task's result.
func otherAttemptText(t *api.TaskStatus) string {
	if t.Attempt > 0 && lastWithOutput(t) > t.Attempt {
		return "a later attempt"
	}
	return "an earlier attempt"
}

// lastWithOutput returns the number of t's last attempt that has stored output but didn't produce
// the task's result, or 0 if there is none.
func lastWithOutput(t *api.TaskStatus) uint32 {
	for _, a := range slices.Backward(t.Attempts) {
		if a.OutputBytes > 0 {
			return a.Attempt
		}
	}
	return 0
}

// attemptAdvice watches the events that logs prints, so that it can point out at the end that
// another attempt also wrote output.
type attemptAdvice struct {
	sawOutput bool
	restarted map[int]bool // by task index: its earlier attempts were printed
	command   string       // the first non-empty otherOutputCommand
	which     string       // the otherAttemptText of the same task
}

func (a *attemptAdvice) event(e *api.StreamEvent) {
	switch {
	case e.Type == api.StreamOutput:
		a.sawOutput = true
	case e.Type == api.StreamAgain:
		a.restarted[e.Index] = true
	case e.Result != nil:
		a.sawOutput = a.sawOutput || len(e.Result.Result) > 0 && string(e.Result.Result) != "null"
		if a.command == "" && !a.restarted[e.Index] {
			a.command = otherOutputCommand(e.Result)
			a.which = otherAttemptText(e.Result)
		}
		delete(a.restarted, e.Index)
	}
}

// say writes the advice, if there is any.
func (a *attemptAdvice) say(o *LogsOptions, out *follow.Streams) {
	switch {
	case o.JSON:
	case o.attempt > 0 && !a.sawOutput:
		out.Note("attempt %d has no stored output", o.attempt)
	case o.attempt == 0 && a.command != "":
		out.Note("%s also wrote output; hint: see it with: %s", a.which, a.command)
	}
}
