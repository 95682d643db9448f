package retry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/jobs"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// followRounds follows rounds one after the other, and returns the exit status of wait for them. A signal stops the round
// that is being followed, and cancels the later ones.
func followRounds(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *retryOptions, stop *cmdutil.Interrupter, rounds []retried) (int, error) {
	f := &roundFollower{
		env:     e,
		client:  cl,
		o:       o,
		out:     follow.NewStreams(e),
		endings: outcome.Endings{Several: len(rounds) > 1},
	}
	if len(rounds) > 1 {
		f.written = map[string]bool{}
	}
	stop.Submitting(cl)

	for i := range rounds {
		round := &rounds[i].round
		if i > 0 && stop.Signalled() {
			cl.Cancel(ctx, round.Run, tasks.StopCancel) // the exit status says that the command was interrupted
			continue
		}

		stop.Submitted(round.Run)
		if err := f.follow(ctx, &rounds[i]); err != nil {
			return 0, err
		}
	}

	f.endings.Report(o.Quiet, e.Note)
	f.reportCounts()
	for _, id := range f.partlyFetched {
		e.Inform("the files of the repeated tasks are here; if you lack the others: scagent fetch %s", id)
	}

	switch {
	case stop.Signalled():
		return cmdutil.ExitCancelled, nil
	case f.unwritten != nil && !f.endings.Several:
		return 0, f.unwritten
	case len(rounds) == 1 && hasFound(ctx, cl, &rounds[0].round):
		return cmdutil.ExitOK, nil
	}
	return f.endings.ExitStatus(), nil
}

// reportCounts says how the repeated tasks of lists have ended.
func (f *roundFollower) reportCounts() {
	if isList := f.endings.Causes != nil; !isList {
		return
	}

	n := &f.tally
	cancelled := render.If(n.Cancelled > 0, fmt.Sprintf(", %d cancelled", n.Cancelled))
	f.env.Inform("this retry: %d done, %d failed%s", n.Good, n.Bad-n.Cancelled, cancelled)
}

// hasFound reports whether a round is a search that has had its successes.
func hasFound(ctx context.Context, cl *client.Client, round *api.Submitted) bool {
	run, err := cl.Run(ctx, round.Run)
	return err == nil && run.Found
}

// roundFollower prints the output of rounds, and writes their files as the tasks end. The files stay with the agent too,
// because later jobs may take them.
type roundFollower struct {
	env    *cmdutil.Env
	client *client.Client
	o      *retryOptions
	out    *follow.Streams

	endings   outcome.Endings
	tally     outcome.Tally   // unlike that of endings, without files that could not be written
	unwritten error           // why a file could not be written
	written   map[string]bool // the files of the rounds that have ended; nil if there is only one round

	partlyFetched []tasks.ID // jobs with files, of which only some tasks were repeated
}

// follow follows one round to its end.
func (f *roundFollower) follow(ctx context.Context, job *retried) error {
	round := &job.round
	defer cmdutil.Background(ctx, func(ctx context.Context) { f.explainWait(ctx, round.Run) })()

	stream, err := f.client.FollowRun(ctx, round.Run)
	if err != nil {
		return err
	}
	events := follow.NewRunStream(f.env, stream, round.Run, f.client.FollowRun)
	defer func() { events.Close() }()

	s := stream.Submitted()
	files, err := jobs.NewFetcher(ctx, f.client, &jobs.FetchOptions{Common: f.o.Common, OutDir: f.o.OutDir}, round.Run, &s, nil)
	if err != nil {
		return err
	}
	if f.written != nil {
		files.To.Taken = maps.Clone(f.written)
		files.To.Written = f.written
	}
	output := f.newLogs(&s)

	for {
		e, err := events.NextEvent(ctx)
		if errors.Is(err, io.EOF) {
			output.Printer.End()
			if files.To.Moved > 0 && job.job.Done > 0 {
				f.partlyFetched = append(f.partlyFetched, job.id)
			}
			return f.out.Flush()
		}
		if err != nil {
			return err
		}

		if e.Result != nil && !output.HasEnded(&e) {
			err := files.Fetch(ctx, f.env, &e)
			if err != nil {
				f.unwritten = err
			}
			label := output.Labels.ForEvent(&e)
			if f.written != nil {
				label = job.id.Short() + " on " + label
			}
			f.endings.Add(e.Index, label, e.Result, err)
			f.tally.Add(e.Result)
		}

		output.Event(&e)
		if err := f.out.Flush(); err != nil {
			return err
		}
	}
}

// explainWait says why a round waits if none of its tasks has started after a moment.
func (f *roundFollower) explainWait(ctx context.Context, round tasks.ID) {
	if !wake.Wait(ctx, time.After(jobs.WaitUnsaid)) {
		return
	}

	run, err := f.client.Run(ctx, round)
	if err == nil && run.Queued == run.Count && run.Waits != "" {
		f.env.Inform("waiting: %s", printable.Text(run.Waits))
	}
}

// newLogs returns what prints the output of a round as the command that submitted its job does.
func (f *roundFollower) newLogs(s *api.Submitted) *jobs.LogPrinter {
	several := s.Several || s.JobSeveral
	isMap := s.Several && len(s.Tasks) == 0
	f.endings.Several = f.endings.Several || several
	if isMap && f.endings.Causes == nil {
		f.endings.Causes = &outcome.Summary{Of: "task"}
	}

	l := &jobs.LogPrinter{
		Options: &jobs.LogsOptions{Common: f.o.Common, Stream: "both"},
		Labels:  label.NewWorkers(s),
		Out:     f.out,
		Tasks:   map[int]*jobs.Logged{},
	}
	if isMap && !f.o.JSON {
		l.Printer = follow.NewWholePrinter(follow.NewRawPrinter(f.out), false)
	} else {
		l.Printer = follow.NewPrinter(follow.Format{JSON: f.o.JSON, Several: several, Color: f.env.Color()}, f.out)
	}
	return l
}
