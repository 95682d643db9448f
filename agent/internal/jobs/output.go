package jobs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/wire"
)

// CutHeader carries Output.CutBytes in an API response. It is absent for live output.
const CutHeader = "Scagent-Cut-Bytes"

// ErrLagged is the error of an Output that has lost bytes while it was read.
var ErrLagged = master.ErrLagged

// OutputOptions select output of a task. The zero value selects the standard output so far.
type OutputOptions struct {
	Stderr  bool
	Follow  bool   // keep reading new output until the task ends
	Attempt uint32 // 0 means the newest; other values can't be combined with Follow
}

func (o OutputOptions) stream() wire.Stream {
	if o.Stderr {
		return wire.Stderr
	}
	return wire.Stdout
}

// Output is one stream of a task. The caller closes it.
type Output struct {
	io.ReadCloser
	Live     bool  // Read blocks until the task writes more
	CutBytes int64 // bytes missing from the middle; unknown for live output
}

// Output opens the output of a task. If a run has only one task, ref may refer to the run.
func (svc *Service) Output(ctx context.Context, ref Ref, o OutputOptions) (*Output, error) {
	owner, err := svc.cfg.Locate(ctx, ref.ID)
	if err != nil {
		return nil, err
	}
	if owner != nil {
		return owner.output(ctx, ref, o)
	}

	task, err := svc.newestTask(ref)
	if err != nil {
		return nil, err
	}
	if o.Attempt != 0 {
		return svc.attemptOutput(task, o.Attempt, o.stream())
	}
	return svc.taskOutput(ctx, task, o)
}

// output requests a task's output from the node that owns it.
func (r *Remote) output(ctx context.Context, ref Ref, o OutputOptions) (*Output, error) {
	q := attemptQuery(o.Attempt)
	q.Set("stream", streamNames[o.stream()])
	if o.Follow {
		q.Set("follow", "1")
	}

	res, err := r.do(ctx, call{route: "GET /v1/tasks/{id}/output", ref: ref, query: q})
	if err != nil {
		return nil, err
	}

	cut, err := strconv.ParseInt(res.Header.Get(CutHeader), 10, 64)
	return &Output{ReadCloser: res.Body, Live: err != nil, CutBytes: cut}, nil
}

// newestTask returns the id of the task whose output a Ref asks for.
func (svc *Service) newestTask(ref Ref) (tasks.ID, error) {
	id := ref.ID
	if s, ts, err := svc.backend.Overview(id); err == nil {
		switch {
		case len(ts) == 0:
			return id, api.BadRequest("%s is a job, not a task; hint: use the ID of one of its tasks", id)
		case s.Tasks() > 1:
			return id, api.BadRequest("job %s has %d tasks; hint: use the ID of one of them, such as %s", id, s.Tasks(), ts[0].ID)
		}
		id = ts[0].ID
	}

	parts, err := svc.partsOf(Ref{ID: id, Rounds: ref.Rounds})
	if err != nil {
		return id, err
	}
	return parts[len(parts)-1], nil
}

// taskOutput returns the output of the newest attempt of a task.
func (svc *Service) taskOutput(ctx context.Context, id tasks.ID, o OutputOptions) (*Output, error) {
	res, err := svc.backend.Task(id)
	if err != nil {
		return nil, svc.unknown(id, err)
	}

	f, err := svc.backend.Follow(id)
	if err != nil {
		return nil, svc.unknown(id, err)
	}
	if o.Follow && !res.State.Final() {
		return &Output{ReadCloser: &liveOutput{ctx: ctx, follower: f, from: o.stream()}, Live: true}, nil
	}
	f.Close() // only the output so far
	if f.HasTranscripts() {
		return &Output{ReadCloser: &liveOutput{ctx: NoWait, follower: f, from: o.stream()}}, nil
	}

	switch {
	case res.State.Final() && o.Stderr:
		return storedOutput(res.Stderr, res.StderrCut), nil
	case res.State.Final():
		return storedOutput(res.Stdout, res.StdoutCut), nil
	}

	f.Abridge()
	var events []master.Event
	for ev, err := f.Next(NoWait); err == nil; ev, err = f.Next(NoWait) {
		ev.Output = slices.Clone(ev.Output)
		events = append(events, ev)
	}
	return outputOfEvents(events, o.stream()), nil
}

// outputOfEvents joins the output of one stream.
func outputOfEvents(events []master.Event, from wire.Stream) *Output {
	var stored []byte
	var cut int64
	for _, ev := range events {
		if ev.Type == master.EventOutput && ev.Stream == from {
			stored = append(stored, ev.Output...)
			cut += ev.Cut
		}
	}
	return storedOutput(stored, cut)
}

func storedOutput(b []byte, cut int64) *Output {
	return &Output{ReadCloser: io.NopCloser(bytes.NewReader(b)), CutBytes: cut}
}

// liveOutput reads one stream of a task until the task or the context ends.
type liveOutput struct {
	ctx      context.Context
	follower follower
	from     wire.Stream
	unread   []byte
}

func (l *liveOutput) Read(p []byte) (int, error) {
	for len(l.unread) == 0 {
		ev, err := l.follower.Next(l.ctx)
		if l.ctx == NoWait && errors.Is(err, context.Canceled) {
			return 0, io.EOF
		}
		if l.ctx == NoWait && ev.Cut > 0 { // the caller was told that nothing is cut
			return 0, master.ErrLagged
		}
		if err != nil {
			return 0, err
		}
		if ev.Type == master.EventOutput && ev.Stream == l.from {
			l.unread = ev.Output
		}
	}

	n := copy(p, l.unread)
	l.unread = l.unread[n:]
	return n, nil
}

func (l *liveOutput) Close() error {
	l.follower.Close()
	return nil
}
