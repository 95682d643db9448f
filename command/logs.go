package command

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks"
)

// logsOptions are the parsed arguments of logs.
type logsOptions struct {
	common
	follow   bool
	stream   string // stdout, stderr or both
	noPrefix bool
}

func logsFlags(o *logsOptions, f *flagSet) {
	o.stream = "both"
	f.boolean(&o.follow, "f", "continue with new output until the tasks end")
	f.choice(&o.stream, "stream", "print only one stream, or both: `stdout|stderr|both`")
	f.boolean(&o.noPrefix, "no-prefix", "print no names before the lines of several tasks")
	o.common.define(f)
	f.finish = func(operands []string) error {
		if len(operands) != 1 {
			return errors.New("want one id of a task or a run")
		}
		return checkIDs(operands)
	}
}

// runLogs prints the output of a task or a run until the stream ends, or with -f until the tasks end.
func runLogs(ctx context.Context, e *Env, cl *client.Client, o *logsOptions, operands []string) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	id, err := findID(ctx, cl, operands[0])
	if err != nil {
		return 0, err
	}
	open := cl.PeekRun
	if o.follow {
		open = cl.FollowRun
	}
	stream, id, err := openResults(ctx, e, cl, id, open)
	if err != nil {
		return 0, err
	}
	s := stream.Submitted()
	l := &logs{o: o, labels: newLabels(&s), out: newStreams(e), tasks: map[int]*logged{}}
	like := &submitOptions{common: o.common, jsonStream: o.json, noPrefix: o.noPrefix}
	l.printer = newPrinter(like, s.Several && id == s.Run, e.color(), l.out)
	if s.Several && len(s.Tasks) == 0 && !o.json && !o.noPrefix { // a run of map
		l.inputOf = func(task tasks.ID) string {
			t, _ := cl.Task(ctx, task) // without an answer the label is the worker
			return t.Input
		}
	}
	next := stream.Next
	if o.follow {
		r := &runStream{Stream: stream, env: e, open: open, id: id}
		next = func() (api.StreamEvent, error) { return r.next(ctx) }
	}
	a := startReading(next, func() error { cancel(); return nil })
	defer a.close()
	err = a.printAll(l.event, l.printer.end, l.out.flush)
	switch {
	case err != nil || errors.Is(a.broken, io.EOF):
		return exitOK, err
	case o.follow:
		return 0, a.broken
	}
	return 0, whyCut(ctx, cl, a.broken, s.Run)
}

// logs prints the events of a run. After a restart of the agent it prints only output that is new.
type logs struct {
	o       *logsOptions
	labels  *labels
	out     *streams
	printer printer
	tasks   map[int]*logged       // by index
	inputOf func(tasks.ID) string // nil: lines are labelled with the worker
}

// logged is what was printed of a task.
type logged struct {
	input   string   // of map; empty: not known
	retry   tasks.ID // see api.StreamEvent
	attempt uint32
	started bool
	ended   bool
	printed [2]int64 // bytes of the attempt, by streamIndex
	arrived [2]int64 // bytes that came since the events were opened, by streamIndex
	output  bool     // there was output since then
}

func (l *logs) event(e *api.StreamEvent) {
	if e.Type == reopened {
		for _, t := range l.tasks {
			t.arrived, t.output = [2]int64{}, false
		}
		return
	}
	t := entry(l.tasks, e.Index)
	if t.retry != e.Retry { // the task was repeated while the command followed its job
		*t = logged{retry: e.Retry}
	}
	if t.ended {
		return // after a restart of the agent, the results come again
	}
	label := l.label(t, e)
	if e.Type == api.StreamAgain || e.Attempt != t.attempt && t.printed != [2]int64{} {
		l.out.noteAgain(label, e.Attempt)
		*t = logged{retry: e.Retry}
		if e.Type != api.StreamAgain { // the stream was broken when that event came
			again := *e
			again.Type, again.Stream, again.DataBase64, again.Result = api.StreamAgain, "", nil, nil
			l.printer.event(label, &again)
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
		if !l.o.json && !l.wants(stdout) {
			c, t := *e, *e.Result
			t.Kind = "" // else its value is printed to standard output
			c.Result, e = &t, &c
		}
	}
	l.printer.event(label, e)
}

// hasEnded reports whether the result of the task of an event was printed before.
func (l *logs) hasEnded(e *api.StreamEvent) bool {
	t := l.tasks[e.Index]
	return t != nil && t.ended && t.retry == e.Retry
}

// label returns the input of a task of map, and the worker of other tasks. Only results have the input, so for
// output that comes earlier the agent is asked.
func (l *logs) label(t *logged, e *api.StreamEvent) string {
	switch {
	case l.inputOf == nil || t.input != "":
	case e.Result != nil:
		t.input = e.Result.Input
	case e.Type != api.StreamStarted && !t.output:
		t.input = l.inputOf(e.Task)
	}
	return cmp.Or(clean(t.input), l.labels.forEvent(e))
}

// wants reports whether -stream selects the stream.
func (l *logs) wants(stream string) bool { return l.o.stream == "both" || l.o.stream == stream }

// output prints the part of an event's output that was not printed before, and reports how much of
// it the agent has not kept.
func (l *logs) output(label string, t *logged, e *api.StreamEvent) {
	i := streamIndex(e.Stream)
	t.arrived[i] += e.CutBytes + int64(len(e.DataBase64))
	fresh := t.arrived[i] - t.printed[i]
	if fresh <= 0 {
		return
	}
	if had := int64(len(e.DataBase64)) - fresh; had > 0 {
		rest := *e
		rest.DataBase64, rest.CutBytes = e.DataBase64[had:], 0
		e = &rest
	}
	t.printed[i] = t.arrived[i]
	if !l.wants(e.Stream) {
		return
	}
	l.printer.event(label, e)
	if e.CutBytes > 0 {
		l.out.note("%s: %d bytes of %s were cut out of the middle", label, e.CutBytes, clean(e.Stream))
	}
}

// whyTimeout is how long it may take to find out why a stream broke.
const whyTimeout = 5 * time.Second

// whyCut returns the error of a stream that broke. If the agent that owns the run has left the pool,
// the error says so.
func whyCut(ctx context.Context, c *client.Client, broken error, run tasks.ID) error {
	ctx, cancel := context.WithTimeout(ctx, whyTimeout)
	defer cancel()
	if _, err := c.Run(ctx, run); hasCode(err, api.CodeOwnerAway) {
		return err
	}
	return cutShort(broken, run)
}
