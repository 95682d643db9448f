package command

import (
	"context"
	"errors"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// runSubmit runs a task on workers and waits for it.
func runSubmit(e *Env, o *submitOptions, _ []string) (int, error) {
	p := newPacker(e.noteUnless(o.quiet))
	req, err := o.request(e.Stdin, p)
	if err != nil {
		return 0, err
	}
	return interruptibly(e, o.quiet, func(ctx context.Context, stop *interrupter) (int, error) {
		return sendRequest(ctx, e, o, stop, p, req)
	})
}

// sendRequest submits the task, and follows it unless it is detached.
func sendRequest(ctx context.Context, e *Env, o *submitOptions, stop *interrupter, p *packer, req *api.SubmitRequest) (int, error) {
	c, leave, err := submitter(ctx, e, o)
	if err != nil {
		return 0, err
	}
	defer leave()
	if o.dryRun {
		return dryRun(ctx, e, o, c, req)
	}
	defer p.dropUploads(c)
	if err := p.sendUploads(ctx, c); err != nil {
		return 0, err
	}
	if !stop.submitting(c) {
		return 0, errInterrupted
	}
	defer p.stdin.sendRest(ctx, c)()
	note := e.noteUnless(o.quiet)
	if o.detach {
		req.Unmatched = true
	}
	var stream *client.Stream // nil with -detach
	s, err := awaitWorkers(stop, note, req, func(r api.SubmitRequest) (s api.Submitted, err error) {
		if o.detach {
			return c.Submit(ctx, r)
		}
		if stream, err = c.SubmitFollow(ctx, r); err == nil {
			s = stream.Submitted()
		}
		return s, err
	})
	if err != nil {
		return 0, err
	}
	switch {
	case !o.detach:
		stop.submitted(s.Run)
		p.dropUploads(c)
	case stop.signalled():
		stop.submitted(s.Run)
		return exitCancelled, nil
	}
	for _, w := range s.Missing { // they would be targets if they had not failed or left
		note(w.Text)
	}
	if o.detach {
		return exitOK, printSubmitted(e, o, &s)
	}
	return newFollower(e, o, c, stop, stream).run(ctx)
}

const (
	// waitSlice is how long one request waits for workers.
	waitSlice = 500 * time.Millisecond
	// waitUnsaid is how long the command waits for workers before it says so.
	waitUnsaid = 2 * time.Second
	// maxWaitSeconds is the longest wait for workers, about 30 years.
	maxWaitSeconds = 1e9
)

// awaitWorkers calls submit until there are workers, or the wait for them is over. The requests are short,
// because a signal ends the wait only between two of them: after an aborted request, the caller could not know
// whether a run was submitted. note receives, once, the reason why the command waits.
func awaitWorkers(stop *interrupter, note func(string), req *api.SubmitRequest, submit func(api.SubmitRequest) (api.Submitted, error)) (api.Submitted, error) {
	wait := tasks.DefaultOptions().WaitWorkers
	if s := req.Options.WaitWorkersSeconds; s != nil {
		if *s < 0 {
			return submit(*req) // the agent rejects it
		}
		wait = time.Duration(min(*s, maxWaitSeconds) * float64(time.Second))
	}
	if wait == tasks.DetachedWait { // the agent waits; only -on and -expect need workers now
		wait = tasks.DefaultOptions().WaitWorkers
	}
	start := time.Now()
	for said := false; ; {
		left := wait - time.Since(start)
		r := *req
		r.Wait = max(1, min(left, waitSlice))
		s, err := submit(r)
		if err == nil || left <= waitSlice || !hasCode(err, api.CodeNoMatch) || stop.signalled() {
			return s, err
		}
		if !said && time.Since(start) >= waitUnsaid {
			said = true
			note("waiting: " + err.Error())
		}
	}
}

// submitter returns the client of this host's agent or, where none runs, of an agent that it
// starts. leave ends that agent.
func submitter(ctx context.Context, e *Env, o *submitOptions) (c *client.Client, leave func(), err error) {
	l := localStart{localOptions: o.local, wait: o.options.WaitWorkers}
	if o.target.Several() || o.atOnceShare > 0 {
		l.settle = settleTime // half a list of members would miss workers and their slots
	}
	if o.detach {
		l.refuse = errors.New("-detach needs an agent that outlives this command, and none runs here; start one: scagent agent -role master")
	}
	if c, leave, err = connectOrStart(ctx, e, &o.common, &l); err == nil {
		c.Notify()
	}
	return c, leave, err
}

func printSubmitted(e *Env, o *submitOptions, s *api.Submitted) error {
	if o.json {
		return e.writeJSON(s)
	}
	if !s.Several && len(s.Tasks) == 1 {
		return e.write(s.Tasks[0].ID.String() + "\n")
	}
	return e.write(s.Run.String() + "\n")
}

// dryRun prints which workers would get the task.
func dryRun(ctx context.Context, e *Env, o *submitOptions, c *client.Client, req *api.SubmitRequest) (int, error) {
	d, err := c.DryRun(ctx, *req)
	if err != nil {
		return 0, err
	}
	if o.json || o.jsonStream {
		e.writeJSON(d)
	} else {
		t := table{{"NAME", "TAKES", "WHY"}}
		for _, w := range d.Workers {
			t = append(t, []string{w.Name, yesNo(w.Takes), w.Why})
		}
		e.write(t.String())
	}
	if d.Error != nil {
		return 0, d.Error
	}
	return exitOK, nil
}
