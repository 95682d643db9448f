package jobs

import (
	"cmp"
	"context"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// viewOf returns the events of a job in the view that o asks for.
func (svc *Service) viewOf(events eventSource, id tasks.ID, o FollowOptions) eventSource {
	if o.View != api.ViewInputs {
		return events
	}

	run, err := svc.backend.Run(id)
	if err != nil || !run.FromInputs() {
		return events
	}
	return eventsWithInputs{events, run}
}

// eventsWithInputs wraps the events of a stored batch, and adds each task's input to its result.
type eventsWithInputs struct {
	eventSource
	run *master.Run
}

func (s eventsWithInputs) Next(ctx context.Context) (api.StreamEvent, error) {
	e, err := s.eventSource.Next(ctx)
	if e.Result == nil {
		return e, err
	}

	t, position, found := s.run.StoredTask(e.Task)
	if !found {
		return e, err
	}

	e.Input = &api.StreamInput{Position: position, Seq: e.Index + 1, Command: wholeCommand(&t)}
	if t.Origin != nil && t.Origin.Seq != 0 {
		e.Input.Seq = t.Origin.Seq
	}
	return e, err
}

// wholeCommand returns t's command line. Unlike Task.Line, it doesn't shorten a long command.
func wholeCommand(t *tasks.Task) string {
	if t.Kind != tasks.Command {
		return t.TypedLine()
	}
	return cmp.Or(t.Shell, strings.Join(each(t.Argv, tasks.QuoteWord), " "))
}
