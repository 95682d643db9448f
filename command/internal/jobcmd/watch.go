package jobcmd

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
)

// Watch follows a stored job in the same way as the command that submitted it, for attach and retry
// -wait. It downloads the result files but also leaves them with the agent, because later jobs may
// use them.
type Watch struct {
	follow.Job
	Submitted api.Submitted
	Receiver  *delivery.Receiver
	Resumer   *jobstream.Resumer // used by Receiver
	IsList    bool               // the job was submitted by map
	Several   bool

	values *logFilter
}

// NewWatch opens the event stream of a job or task. files configures the downloads, and NewWatch
// fills in the rest of it. The caller must call Run.
func NewWatch(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *FetchOptions, id tasks.ID, files delivery.Config) (*Watch, error) {
	cl = cl.WithView(api.ViewInputs)
	stream, err := cl.FollowRun(ctx, id)
	if err != nil {
		return nil, err
	}

	s := stream.Submitted()
	w := &Watch{Submitted: s, IsList: s.Several && len(s.Tasks) == 0, Several: s.Several && id == s.Run || s.JobSeveral}
	w.Resumer = follow.NewResumer(e, s.ShownID(), follow.RestartPatience)

	files.Purpose = decide.Attaching
	files.Resumer = w.Resumer
	if w.Receiver, err = NewReceiver(ctx, cl, o, id, &s, files); err != nil {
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
		return nil, Receive(ctx, e, w.Receiver, event)
	}

	w.Printer = follow.NewPrinter(follow.Format{JSON: o.JSON, Several: w.Several, Color: e.Color(), IsExact: !s.Checkpoints}, w.Out)
	if w.IsList && !o.JSON {
		whole := follow.NewWholePrinter(follow.NewRawPrinter(w.Out), s.Ordered)
		whole.Order = positionOf
		w.Printer = whole
	}
	return w, nil
}

// Run follows the job with follow.Job.Run, and also returns an error if the event stream ends
// early. The downloaded files have been synced to disk when it returns.
func (w *Watch) Run(ctx context.Context) error {
	err := w.Job.Run(ctx)
	if err := cmp.Or(err, w.Receiver.Sync()); err != nil {
		return err
	}
	return follow.Explain(w.Broken, w.Submitted.ShownID())
}
