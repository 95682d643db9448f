package command

import (
	"context"
	"errors"
	"io"
	"maps"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// followRounds follows rounds one after the other, and returns the exit status of wait for them. A signal stops the round
// that is being followed, and cancels the later ones.
func followRounds(ctx context.Context, e *Env, cl *client.Client, o *retryOptions, stop *interrupter, rounds []retried) (int, error) {
	f := &roundFollower{env: e, client: cl, o: o, out: newStreams(e), endings: endings{several: len(rounds) > 1}}
	if len(rounds) > 1 {
		f.written = map[string]bool{}
	}
	stop.submitting(cl)

	for i := range rounds {
		round := &rounds[i].round
		if i > 0 && stop.signalled() {
			cl.Cancel(ctx, round.Run, tasks.StopCancel) // the exit status says that the command was interrupted
			continue
		}

		stop.submitted(round.Run)
		if err := f.follow(ctx, &rounds[i]); err != nil {
			return 0, err
		}
	}

	f.endings.report(o.quiet, e.note)
	switch {
	case stop.signalled():
		return exitCancelled, nil
	case f.unwritten != nil && !f.endings.several:
		return 0, f.unwritten
	case len(rounds) == 1 && hasFound(ctx, cl, &rounds[0].round):
		return exitOK, nil
	}
	return f.endings.exitStatus(), nil
}

// hasFound reports whether a round is a search that has had its successes.
func hasFound(ctx context.Context, cl *client.Client, round *api.Submitted) bool {
	run, err := cl.Run(ctx, round.Run)
	return err == nil && run.Found
}

// roundFollower prints the output of rounds, and writes their files as the tasks end. The files stay with the agent too,
// because later jobs may take them.
type roundFollower struct {
	env    *Env
	client *client.Client
	o      *retryOptions
	out    *streams

	endings   endings
	unwritten error           // why a file could not be written
	written   map[string]bool // the files of the rounds that have ended; nil if there is only one round
}

// follow follows one round to its end.
func (f *roundFollower) follow(ctx context.Context, job *retried) error {
	round := &job.round
	defer background(ctx, func(ctx context.Context) { f.explainWait(ctx, round.Run) })()

	stream, err := f.client.FollowRun(ctx, round.Run)
	if err != nil {
		return err
	}
	events := &runStream{Stream: stream, env: f.env, open: f.client.FollowRun, id: round.Run}
	defer func() { events.Close() }()

	s := stream.Submitted()
	files, err := newFetcher(ctx, f.client, &fetchOptions{common: f.o.common, outDir: f.o.outDir}, round.Run, &s, nil)
	if err != nil {
		return err
	}
	if f.written != nil {
		files.to.taken = maps.Clone(f.written)
		files.to.written = f.written
	}
	output := f.newLogs(&s)

	for {
		e, err := events.next(ctx)
		if errors.Is(err, io.EOF) {
			output.printer.end()
			return f.out.flush()
		}
		if err != nil {
			return err
		}

		if e.Result != nil && !output.hasEnded(&e) {
			err := files.fetch(ctx, f.env, &e)
			if err != nil {
				f.unwritten = err
			}
			label := output.labels.forEvent(&e)
			if f.written != nil {
				label = job.id.Short() + " on " + label
			}
			f.endings.add(e.Index, label, e.Result, err)
		}
		output.event(&e)
		if err := f.out.flush(); err != nil {
			return err
		}
	}
}

// explainWait says why a round waits if none of its tasks has started after a moment.
func (f *roundFollower) explainWait(ctx context.Context, round tasks.ID) {
	if !wake.Wait(ctx, time.After(waitUnsaid)) {
		return
	}

	run, err := f.client.Run(ctx, round)
	if err == nil && run.Queued == run.Count && run.Waits != "" {
		f.env.inform("waiting: %s", clean(run.Waits))
	}
}

// newLogs returns what prints the output of a round as the command that submitted its job does.
func (f *roundFollower) newLogs(s *api.Submitted) *logs {
	several := s.Several || s.JobSeveral
	isMap := s.Several && len(s.Tasks) == 0
	f.endings.several = f.endings.several || several
	if isMap && f.endings.causes == nil {
		f.endings.causes = &summary{of: "task"}
	}

	l := &logs{o: &logsOptions{common: f.o.common, stream: "both"}, labels: newLabels(s), out: f.out, tasks: map[int]*logged{}}
	if isMap && !f.o.json {
		l.printer = newWholePrinter(&rawPrinter{f.out}, false)
	} else {
		l.printer = newPrinter(&submitOptions{common: f.o.common}, several, f.env.color(), f.out)
	}
	return l
}
