package jobs

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// LogsCommand is "scagent logs".
var LogsCommand = cmdutil.WithAgent(logsFlags, runLogs)

// LogsOptions are the parsed arguments of logs.
type LogsOptions struct {
	cmdutil.Common
	follow   bool
	attempt  uint32 // 0: the attempt that counts, or the newest
	Stream   string // stdout, stderr, both or setup
	noPrefix bool
}

func logsFlags(o *LogsOptions, f *cmdflag.Set) {
	o.Stream = "both"
	f.Bool(&o.follow, "f", "continue with new output until the tasks end")
	f.Add(cmdflag.FuncValue(o.setAttempt), "attempt", "print the output of attempt `N`, which may be an earlier one; for a run, print it for each task that has this attempt")
	f.Choice(&o.Stream, "stream", "print only one stream, both, or the output of the setups: `stdout|stderr|both|setup`")
	f.Bool(&o.noPrefix, "no-prefix", "print no names before the lines of several tasks")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if len(operands) != 1 {
			return errors.New("want one id of a task or a run; scagent tasks lists the ids")
		}
		if o.follow && o.attempt > 0 {
			return errors.New("-f and -attempt exclude each other; -f follows a task through its attempts")
		}
		if o.Stream == setupStream && o.attempt > 0 {
			return errors.New("-stream setup and -attempt exclude each other; the attempts on a worker share its setup")
		}
		return CheckIDs(operands)
	}
}

// runLogs prints the output of a task or a run until the stream ends, or with -f until the tasks end.
func runLogs(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *LogsOptions, operands []string) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	id, err := FindID(ctx, cl, operands[0])
	if err != nil {
		return 0, err
	}

	if o.Stream == setupStream {
		return cmdutil.ExitOK, printSetups(ctx, e, cl, o, id)
	}

	open := o.opener(cl)
	stream, id, err := openResults(ctx, e, cl, id, open)
	if err != nil {
		return 0, err
	}

	s := stream.Submitted()
	l := &LogPrinter{Options: o, Labels: label.NewWorkers(&s), Out: follow.NewStreams(e), Tasks: map[int]*Logged{}}
	format := follow.Format{
		JSON:       o.JSON,
		JSONStream: o.JSON,
		Several:    s.Several && id == s.Run,
		NoPrefix:   o.noPrefix,
		Color:      e.Color(),
	}
	l.Printer = follow.NewPrinter(format, l.Out)

	isMap := s.Several && len(s.Tasks) == 0
	if isMap && !o.JSON && !o.noPrefix {
		l.inputOf = func(task tasks.ID) string {
			t, _ := cl.Task(ctx, task) // without an answer the label is the worker
			return t.Input
		}
	}

	next := stream.Next
	if o.follow {
		r := follow.NewRunStream(e, stream, id, open)
		next = func() (api.StreamEvent, error) { return r.NextEvent(ctx) }
	}
	a := follow.StartReading(next, func() error { cancel(); return nil })
	defer a.Close()

	setups := newSetupPrinter(cl, o, id, l.Out)
	stopSetups := sync.OnceFunc(setups.accompany(ctx))
	defer stopSetups()

	advice := attemptAdvice{restarted: map[int]bool{}}
	event := func(e *api.StreamEvent) {
		setups.mu.Lock()
		defer setups.mu.Unlock()

		advice.event(e)
		l.Event(e)
	}
	end := func() {
		stopSetups()
		l.Printer.End()
		advice.say(o, l.Out)
	}

	err = a.PrintAll(event, end, setups.flush)
	switch {
	case err != nil || errors.Is(a.Broken, io.EOF):
		return cmdutil.ExitOK, err
	case o.follow:
		return 0, a.Broken
	}
	return 0, whyCut(ctx, cl, a.Broken, s.Run)
}

// LogPrinter prints the events of a run. After a restart of the agent it prints only output that is new.
type LogPrinter struct {
	Options *LogsOptions
	Labels  *label.Workers
	Out     *follow.Streams
	Printer follow.Printer
	Tasks   map[int]*Logged       // by index
	inputOf func(tasks.ID) string // nil: lines are labelled with the worker
}

// Logged is what was printed of a task.
type Logged struct {
	input   string   // of map; empty: not known
	retry   tasks.ID // see api.StreamEvent
	attempt uint32
	started bool
	ended   bool
	printed [2]int64 // bytes of the attempt, by StreamIndex
	arrived [2]int64 // bytes that came since the events were opened, by StreamIndex
	output  bool     // there was output since then
}

// Event prints the part of an event that is new.
func (l *LogPrinter) Event(e *api.StreamEvent) {
	if e.Type == follow.Reopened {
		for _, t := range l.Tasks {
			t.arrived = [2]int64{}
			t.output = false
		}
		return
	}

	t := lists.Entry(l.Tasks, e.Index)
	if t.retry != e.Retry { // the task was repeated while the command followed its job
		*t = Logged{retry: e.Retry}
	}
	if t.ended {
		return // after a restart of the agent, the results come again
	}

	label := l.label(t, e)
	printedOtherAttempt := e.Attempt != t.attempt && t.printed != [2]int64{}
	if e.Type == api.StreamAgain || printedOtherAttempt {
		*t = Logged{retry: e.Retry}
		if e.Type != api.StreamAgain { // the stream was broken when that event came
			again := *e
			again.Type = api.StreamAgain
			again.Stream = ""
			again.DataBase64 = nil
			again.CutBytes = 0
			again.Result = nil
			l.Printer.Event(label, &again)
		}
	}

	t.attempt = e.Attempt
	switch e.Type {
	case api.StreamOutput:
		t.output = true
		l.output(label, t, e)
		return
	case api.StreamStarted:
		if t.started {
			return
		}
		t.started = true
	case api.StreamResult:
		if e.Result == nil {
			return // not about a task
		}
		t.ended = true
		if !t.output { // the task ended before its agent started, and only the result has the output
			for _, o := range top.KeptOutput(e) {
				l.output(label, t, &o)
			}
		}

		valueIsGone := !l.Options.JSON && lacksValue(e.Result)
		if valueIsGone && l.wants(follow.Stdout) {
			l.Out.Note("%s: %s", label, printable.Text(e.Result.Error))
		}
		if valueIsGone || !l.Options.JSON && !l.wants(follow.Stdout) {
			result := *e.Result
			result.Kind = "" // else its value is printed to standard output

			event := *e
			event.Result = &result
			e = &event
		}
	}

	l.Printer.Event(label, e)
}

// HasEnded reports whether the result of the task of an event was printed before.
func (l *LogPrinter) HasEnded(e *api.StreamEvent) bool {
	t := l.Tasks[e.Index]
	return t != nil && t.ended && t.retry == e.Retry
}

// label returns the input of a task of map, and the worker of other tasks. Only results have the input, so for
// output that comes earlier the agent is asked.
func (l *LogPrinter) label(t *Logged, e *api.StreamEvent) string {
	switch {
	case l.inputOf == nil || t.input != "":
	case e.Result != nil:
		t.input = e.Result.Input
	case e.Type != api.StreamStarted && !t.output:
		t.input = l.inputOf(e.Task)
	}
	return cmp.Or(printable.Text(t.input), l.Labels.ForEvent(e))
}

// wants reports whether -stream selects the stream.
func (l *LogPrinter) wants(stream string) bool {
	return l.Options.Stream == "both" || l.Options.Stream == stream
}

// output prints the part of an event's output that was not printed before.
func (l *LogPrinter) output(label string, t *Logged, e *api.StreamEvent) {
	i := follow.StreamIndex(e.Stream)
	t.arrived[i] += e.CutBytes + int64(len(e.DataBase64))
	fresh := t.arrived[i] - t.printed[i]
	if fresh <= 0 {
		return
	}

	if had := int64(len(e.DataBase64)) - fresh; had > 0 {
		rest := *e
		rest.DataBase64 = e.DataBase64[had:]
		rest.CutBytes = 0
		e = &rest
	}
	t.printed[i] = t.arrived[i]

	if l.wants(e.Stream) {
		l.Printer.Event(label, e)
	}
}

// whyTimeout is how long it may take to find out why a stream broke.
const whyTimeout = 5 * time.Second

// whyCut returns the error of a stream that broke. If the agent that owns the run has left the pool,
// the error says so.
func whyCut(ctx context.Context, c *client.Client, broken error, run tasks.ID) error {
	ctx, cancel := context.WithTimeout(ctx, whyTimeout)
	defer cancel()

	if _, err := c.Run(ctx, run); cmdutil.HasCode(err, api.CodeOwnerAway) {
		return err
	}
	return follow.CutShort(broken, run)
}

// lacksValue reports whether a function has succeeded, and its agent could not read the value.
func lacksValue(t *api.TaskStatus) bool {
	isEmpty := len(t.Result) == 0 || string(t.Result) == "null"
	return isEmpty && t.State == tasks.StateDone && t.Kind.ReturnsValue() && t.Error != ""
}
