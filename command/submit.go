package command

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// runSubmit runs a task on workers and waits for it.
func runSubmit(e *Env, o *submitOptions, _ []string) (int, error) {
	p := newPacker(e.informOf)
	req, err := o.request(e.Stdin, p)
	if err != nil {
		return 0, err
	}
	return withSender(e, o, p, func(ctx context.Context, s *sender) (int, error) {
		o.setOptions(&req.Options)
		e.warnOfUnknownZone(&req.Options)
		if o.dryRun {
			return exitOK, dryRun(ctx, e, o, s.client, req)
		}
		t, options := &req.Task.Task, &req.Options
		t.JobInputs = append(t.JobInputs, o.jobInputsOf(nil)...)
		if o.detach && o.outDir != "." {
			t.Origin = &tasks.Origin{Places: map[string]string{"": o.outDir}}
		}
		options.AtOnce, options.AtOncePercent, options.Halt = cmp.Or(o.atOnce, options.AtOnce), cmp.Or(o.atOnceShare, options.AtOncePercent), cmp.Or(o.haltText, options.Halt)
		return s.sendRequest(ctx, o, req)
	})
}

// sender is what submit and map need to submit a run and to print its events.
type sender struct {
	env    *Env
	client *client.Client
	stop   *interrupter
	packer *packer // has the contents that all tasks share
	out    *streams
	hint   hinter
}

// withSender calls send with a sender that uses this host's agent or, where none runs, an agent that it
// starts for that time. Unless this is a dry run, the agent has the contents of p by then.
func withSender(e *Env, o *submitOptions, p *packer, send func(context.Context, *sender) (int, error)) (int, error) {
	l := localStart{localOptions: o.local, wait: o.options.WaitWorkers}
	if o.target.Several() || o.atOnceShare > 0 {
		l.settle = settleTime // half a list of members would miss workers and their slots
	}
	if flag := o.lastingFlag(); flag != "" {
		l.refuse = errors.New(flag + " needs an agent that outlives this command, and none runs here; start one: scagent agent -role master")
	}
	return interruptibly(e, func(ctx context.Context, stop *interrupter) (int, error) {
		stop.allowGrace(o.options.Grace)

		c, leave, err := connectOrStart(ctx, e, &o.common, &l)
		if err != nil {
			return 0, err
		}
		defer leave()
		c = c.WithSources(o.fileSources())
		c.Notify()
		if err := o.findJobs(ctx, c); err != nil {
			return 0, err
		}
		defer p.dropUploads(c)
		if !o.dryRun {
			if err := p.sendUploads(ctx, c); err != nil {
				return 0, err
			}
		}
		status, err := send(ctx, &sender{e, c, stop, p, newStreams(e), hinter{said: e.quiet, tails: map[int][]byte{}}})
		return status, explainOlderAgent(err)
	})
}

// sendRequest submits the task, and follows it unless it is detached.
func (s *sender) sendRequest(ctx context.Context, o *submitOptions, req *api.SubmitRequest) (int, error) {
	if !s.stop.submitting(s.client) {
		return 0, errInterrupted
	}
	defer s.packer.stdin.sendRest(ctx, s.client)()
	req.Unmatched = req.Unmatched || o.detach
	var run api.Submitted
	var stream *client.Stream // nil with -detach
	err := s.awaitWorkers(req, func(r api.SubmitRequest) (err error) {
		if o.detach {
			run, err = s.client.Submit(ctx, r)
		} else if stream, err = s.client.SubmitFollow(ctx, r); err == nil {
			run = stream.Submitted()
		}
		return err
	})
	switch {
	case err != nil:
		return 0, err
	case run.Duplicate: // a signal ends this command, and does not stop the job of another
		if !s.stop.submitting(nil) {
			return exitCancelled, nil
		}
	case !o.detach:
		s.stop.submitted(run.Run)
		s.packer.dropUploads(s.client)
	case s.stop.signalled():
		s.stop.submitted(run.Run)
		return exitCancelled, nil
	}
	for _, w := range run.Missing { // they would be targets if they had not failed or left
		s.env.informOf(w.Text)
	}
	s.env.noteAccepted(&run)
	if o.detach {
		s.sayEarlyHint(o)
		return exitOK, printSubmitted(ctx, s.env, s.client, &o.common, &run)
	}
	f := &follower{sender: s, o: o, labels: newLabels(&run), printer: newPrinter(o, run.Several, s.env.color(), s.out), endings: endings{several: run.Several}}
	return f.run(ctx, stream)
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
// whether a run was submitted. A message says once why the command waits.
func (s *sender) awaitWorkers(req *api.SubmitRequest, submit func(api.SubmitRequest) error) error {
	wait := tasks.DefaultOptions().WaitWorkers
	if seconds := req.Options.WaitWorkersSeconds; seconds != nil {
		if *seconds < 0 {
			return submit(*req) // the agent rejects it
		}
		wait = time.Duration(min(*seconds, maxWaitSeconds) * float64(time.Second))
	}
	if wait == tasks.DetachedWait { // the agent waits; only -on and -expect need workers now
		wait = tasks.DefaultOptions().WaitWorkers
		if len(req.Target.On) > 0 && req.Options.Expect == 0 && !req.Options.ExpectAll {
			wait = 2 * waitSlice // enough for a worker that is joining
		}
	}
	start := time.Now()
	for said := false; ; {
		left := wait - time.Since(start)
		r := *req
		r.Wait = max(1, min(left, waitSlice))
		err := submit(r)
		if err == nil || left <= waitSlice || !hasCode(err, api.CodeNoMatch) || s.stop.signalled() {
			return err
		}
		if !said && (time.Since(start) >= waitUnsaid || req.Options.Need != nil) {
			said = true
			s.env.informOf("waiting: " + err.Error())
		}
	}
}

// noteAccepted says if no worker matches a job, or if an earlier job stands for it.
func (e *Env) noteAccepted(s *api.Submitted) {
	if s.Unmatched != "" {
		e.inform("waiting: %s", clean(s.Unmatched))
	}
	if s.Duplicate {
		e.inform("nothing was submitted: %s has the same -key", idOf(s).Short())
	}
}

// idOf returns the id by which users know a job: that of its run, or of its only task.
func idOf(s *api.Submitted) tasks.ID {
	if !s.Several && len(s.Tasks) == 1 {
		return s.Tasks[0].ID
	}
	return s.Run
}

// printSubmitted prints the id of a detached job, and says which host must stay on unless the keepers have the job.
func printSubmitted(ctx context.Context, e *Env, cl *client.Client, o *common, run *api.Submitted) error {
	if err := e.print(o.json, run, idOf(run).String()+"\n"); err != nil || run.From != "" || o.quiet {
		return err
	}
	info, _ := cl.Info(ctx) // the job is accepted all the same
	e.note("%s keeps the job and must stay on until it ends; other hosts can keep jobs, see: scagent keep -h", cmp.Or(clean(info.Name), "this host"))
	return nil
}

// dryRun prints which workers would get the task.
func dryRun(ctx context.Context, e *Env, o *submitOptions, c *client.Client, req *api.SubmitRequest) error {
	d, err := c.DryRun(ctx, *req)
	if err != nil {
		return err
	}
	t := table{{"NAME", "TAKES", "WHY"}}
	for _, w := range d.Workers {
		t = append(t, []string{w.Name, yesNo(w.Takes), w.Why})
	}
	e.print(o.json || o.jsonStream, d, t.within(e.columns()))
	if d.Error != nil {
		return d.Error
	}
	return nil
}
