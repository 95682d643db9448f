package jobs

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
)

// Watch follows a stored job as the command that submitted it does. It serves attach and retry -wait. The files stay with
// the agent too, because later jobs may take them.
type Watch struct {
	follow.Job
	Submitted api.Submitted
	Fetcher   *Fetcher
	IsList    bool // the job is one of map
	Several   bool

	values *logFilter
}

// NewWatch opens the events of a run or a task. The caller must call Run.
func NewWatch(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *FetchOptions, id tasks.ID) (*Watch, error) {
	cl = cl.WithView(schema.ViewInputs)
	stream, err := cl.FollowRun(ctx, id)
	if err != nil {
		return nil, err
	}

	s := stream.Submitted()
	w := &Watch{Submitted: s, IsList: s.Several && len(s.Tasks) == 0, Several: s.Several && id == s.Run || s.JobSeveral}
	if w.Fetcher, err = NewFollowingFetcher(ctx, e, cl, o, id, &s); err != nil {
		stream.Close()
		return nil, err
	}

	events := follow.Resumed(e, stream, id, cl.FollowRun)
	events.Output = true
	w.Source = events
	w.Out = follow.NewStreams(e)

	w.values = &logFilter{o: &LogsOptions{Common: o.Common, Stream: "both"}, labels: label.NewWorkers(&s), out: w.Out}
	w.Inspect = w.values.inspect
	w.Label = w.values.label
	w.Files = func(ctx context.Context, event *api.StreamEvent) ([]string, error) {
		return nil, w.Fetcher.Fetch(ctx, e, event)
	}

	w.Printer = follow.NewPrinter(follow.Format{JSON: o.JSON, Several: w.Several, Color: e.Color()}, w.Out)
	if w.IsList && !o.JSON {
		whole := follow.NewWholePrinter(follow.NewRawPrinter(w.Out), s.Ordered)
		whole.Order = positionOf
		w.Printer = whole
	}
	return w, nil
}

// NewFollowingFetcher returns a fetcher that places files as the command of the job does.
func NewFollowingFetcher(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *FetchOptions, id tasks.ID, s *api.Submitted) (*Fetcher, error) {
	f, err := NewFetcher(ctx, cl, o, id, s, nil)
	if err != nil {
		return nil, err
	}

	f.layout.AsFollowed = !o.Flags.IsSet("out-dir")
	f.To.Resumer = follow.NewResumer(e, s.Run, follow.RestartPatience)
	return f, nil
}

// Run is follow.Job.Run, and also fails if the events end early.
func (w *Watch) Run(ctx context.Context) error {
	if err := w.Job.Run(ctx); err != nil {
		return err
	}
	return follow.Explain(w.Broken, w.Submitted.Run)
}
