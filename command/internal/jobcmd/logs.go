package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// LogsCommand is "scagent logs".
var LogsCommand = cmdutil.WithAgentOfJob(logsFlags, runLogs)

// LogsOptions are the parsed arguments of logs.
type LogsOptions struct {
	cmdutil.Common
	follow   bool
	attempt  uint32 // 0 means the attempt that produced the result, or the newest
	Stream   string // stdout, stderr, both or setup
	noPrefix bool
}

func logsFlags(o *LogsOptions, f *cmdflag.Set) {
	o.Stream = "both"
	f.Bool(&o.follow, "f", "keep printing new output until the tasks finish")
	f.Add(cmdflag.FuncValue(o.setAttempt), "attempt", "print the output of attempt `N`, which can be an earlier attempt; for a job, print it for each task that had such an attempt")
	f.Choice(&o.Stream, "stream", "`stdout|stderr|both|setup`: print only stdout, only stderr, both, or the output of the job's setups")
	f.Bool(&o.noPrefix, "no-prefix", "when printing several tasks, do not prefix each line with a name")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if len(operands) > 1 {
			return errSeveralIDs
		}
		if o.follow && o.attempt > 0 {
			return errors.New("-attempt can't be used with -f, which follows a task through all its attempts")
		}
		if o.Stream == setupStream && o.attempt > 0 {
			return errors.New("-attempt can't be used with -stream setup, because attempts on a worker share one setup")
		}
		return CheckIDs(operands)
	}
}

// runLogs prints the output of a task or a run until the stream ends, or with -f until the tasks end.
func runLogs(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *LogsOptions, operands []string) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	id, err := FindID(ctx, e, cl, operands[0])
	if err != nil {
		return 0, err
	}

	if o.Stream == setupStream {
		return cmdutil.ExitOK, printSetups(ctx, e, cl, o, id)
	}

	before, _ := cl.Run(ctx, id) // tasks that end later may be missing in the output; the stream reports errors

	open := o.opener(cl)
	stream, id, err := openResults(ctx, e, cl, id, open)
	if err != nil {
		return 0, err
	}

	s := stream.Submitted()
	l := &logFilter{o: o, labels: label.NewWorkers(&s), out: follow.NewStreams(e), inputs: map[int]string{}}
	format := follow.Format{
		JSON:       o.JSON,
		JSONStream: o.JSON,
		Several:    s.Several && id == s.Run,
		NoPrefix:   o.noPrefix,
		Color:      e.Color(),
	}

	isMap := s.Several && len(s.Tasks) == 0
	if isMap && !o.JSON && !o.noPrefix {
		l.inputOf = func(task tasks.ID) string {
			t, _ := cl.Task(ctx, task) // after an error, the worker is used as the label
			return t.Input
		}
	}

	events := follow.Resumed(e, stream, id, open)
	events.Output = true
	if !o.follow {
		events.Past = true
		events.Resumer = nil
	}

	setups := newSetupPrinter(cl, o, id, l.out)
	stopSetups := sync.OnceFunc(setups.accompany(ctx))
	defer stopSetups()

	advice := attemptAdvice{restarted: map[int]bool{}}
	job := &follow.Job{Source: events, Out: l.out, Label: l.label, Printer: follow.NewPrinter(format, l.out), Mu: &setups.mu}
	job.Inspect = func(e *api.StreamEvent) bool {
		advice.event(e)
		return l.inspect(e)
	}
	if err := job.Run(ctx); err != nil {
		return 0, err
	}

	stopSetups()
	advice.say(o, l.out)
	switch err := setups.flush(); {
	case err != nil:
		return 0, err
	case job.Broken != nil && o.follow:
		return 0, follow.Explain(job.Broken, s.ShownID())
	case job.Broken != nil:
		return 0, whyCut(ctx, cl, job.Broken, s.ShownID())
	case o.attempt > 0: // -attempt prints only part of the output, so gaps are expected
		return cmdutil.ExitOK, l.lostValuesError()
	}

	lost := ExplainRemoval(ctx, cl, id, cmp.Or(l.lostValuesError(), job.GapError()))
	if !format.Several {
		return cmdutil.ExitOK, lost
	}

	isLastRunOfSchedule := before.Run != id
	if !isLastRunOfSchedule {
		lost = cmp.Or(lost, checkResultsAreKept(&before.RunSummary, job.Results))
	}

	printed := before
	if o.follow || isLastRunOfSchedule {
		printed, _ = cl.Run(ctx, id) // the agent may have removed a job that has ended
	}
	if missing := missingResults(id, &printed.RunSummary); missing != "" {
		e.Warn("%s", missing)
	}
	return cmdutil.ExitOK, lost
}

// logFilter selects and labels the events that logs prints.
type logFilter struct {
	o      *LogsOptions
	out    *follow.Streams
	labels *label.Workers

	inputOf func(tasks.ID) string // looks up a task's input; nil to label lines with the worker
	inputs  map[int]string        // the inputs of unfinished tasks, by index

	lostValues int // function results that should be printed, but are gone
}

// lostValuesError returns an error if any function results were missing from the output.
func (l *logFilter) lostValuesError() error {
	if l.lostValues == 0 {
		return nil
	}
	return fmt.Errorf("the agent no longer has %d function %s", l.lostValues, phrase.Plural(l.lostValues, "result", "results"))
}

// inspect drops the output and the values that -stream does not select.
func (l *logFilter) inspect(e *api.StreamEvent) bool {
	valueIsGone := e.Result != nil && lacksValue(e.Result) && l.wants(follow.Stdout)
	if valueIsGone {
		l.lostValues++
	}

	if e.Result == nil || l.o.JSON {
		return e.Type != api.StreamOutput || l.wants(e.Stream)
	}

	if valueIsGone {
		l.out.Warn("%s: %s", l.label(e), printable.Text(e.Result.Error))
	}
	if valueIsGone || !l.wants(follow.Stdout) {
		e.Result.Kind = "" // or its value would be printed to standard output
	}
	return true
}

// label returns the prefix for a task's output: its input for a map job, and its worker otherwise.
// Only result events carry the input, so for earlier output it asks the agent.
func (l *logFilter) label(e *api.StreamEvent) string {
	input, known := l.inputs[e.Index]
	switch {
	case l.inputOf == nil:
	case e.Result != nil:
		input = e.Result.Input
		delete(l.inputs, e.Index)
	case !known && e.Type != api.StreamStarted:
		input = l.inputOf(e.Task)
		l.inputs[e.Index] = input
	}
	return cmp.Or(printable.Text(input), l.labels.ForEvent(e))
}

// wants reports whether -stream selects the stream.
func (l *logFilter) wants(stream string) bool {
	return l.o.Stream == "both" || l.o.Stream == stream
}

// whyTimeout is how long it may take to find out why a stream broke.
const whyTimeout = 5 * time.Second

// whyCut returns the error for a stream that broke off. If the agent that stores the job has left
// the pool, the error says so.
func whyCut(ctx context.Context, c *client.Client, broken error, run tasks.ID) error {
	ctx, cancel := context.WithTimeout(ctx, whyTimeout)
	defer cancel()

	if _, err := c.Run(ctx, run); cmdutil.HasCode(err, api.CodeOwnerAway) {
		return err
	}
	return follow.CutShort(broken, run.String())
}

// lacksValue reports whether t is a function call that succeeded, but whose return value the agent
// couldn't read.
func lacksValue(t *api.TaskStatus) bool {
	isEmpty := len(t.Result) == 0 || string(t.Result) == "null"
	return isEmpty && t.State == tasks.StateDone && t.Kind.ReturnsValue() && t.Error != ""
}
