package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// follower prints the events of a run that submit has started, and writes the files that its
// tasks return.
type follower struct {
	*sender
	o       *submitOptions
	labels  *labels
	printer printer
	bar     bar // the progress of an input

	earlier bool // -key has selected an earlier job
	kept    bool // the keepers have the job

	ended   int // tasks
	endings endings
	failed  error // why files could not be written
}

// run returns the exit status, or an error of scagent's own.
func (f *follower) run(ctx context.Context, stream *client.Stream) (int, error) {
	s := stream.Submitted()
	f.earlier = s.Duplicate
	f.kept = s.From != ""
	a := startReading(stream.Next, stream.Close)
	defer a.close()
	defer f.bar.clear()
	if err := a.printAll(func(e *api.StreamEvent) { f.event(ctx, e) }, f.printer.end, f.out.flush); err != nil {
		if f.ended < len(s.Tasks) {
			a.cancelRun(f.client, s.Run)
		}
		return 0, err
	}
	if f.ended >= len(s.Tasks) {
		f.endings.report(f.o.quiet, f.out.say)
		if hint := shellHint(f.o, f.endings.last); hint != "" {
			f.out.note("%s", hint)
		}
		f.out.flush() // standard error, whose errors cannot be reported
	}
	switch {
	case f.stop.signalled():
		return exitCancelled, nil
	case f.ended < len(s.Tasks):
		return 0, cutShort(a.broken, s.Run)
	case !f.endings.several && f.failed != nil:
		return 0, f.failed
	case f.o.halt.What == "success" && f.o.halt.Reached(0, f.endings.tally.good, f.ended) != "":
		return exitOK, nil
	}
	return f.endings.exitStatus(), nil
}

func (f *follower) event(ctx context.Context, e *api.StreamEvent) {
	label := f.labels.forEvent(e)
	f.bar.clear()
	switch e.Type {
	case api.StreamNotice:
		f.notice(clean(e.Text))
		return
	case api.StreamAgain:
		f.out.noteAgain(label, e.Attempt)
	case api.StreamResult:
		if e.Result != nil {
			f.result(ctx, label, e)
		}
		return
	}
	f.printer.event(label, e)
	f.hint.event(e)
}

// notice prints a notice. Progress appears only on a terminal, in a line that the next event erases.
func (f *follower) notice(text string) {
	progress, ok := strings.CutPrefix(text, tasks.ProgressText)
	if !ok {
		f.out.note("%s", text)
	} else if progress != "" && f.env.ErrTerminal && !f.out.quiet && f.env.Getenv("TERM") != "dumb" && f.out.flush() == nil && !f.out.open {
		f.bar = bar{w: f.env.Stderr, drawn: true}
		io.WriteString(f.bar.w, "scagent: "+text)
	}
}

// result handles the result of a task.
func (f *follower) result(ctx context.Context, label string, e *api.StreamEvent) {
	var notes []string
	var err error
	if len(f.o.outputs) > 0 {
		sub := ""
		if f.endings.several {
			sub = f.labels.directory(e)
		}
		files := fileWriter{client: f.client, dir: f.o.outDir, outputs: f.o.outputs, always: f.o.always, sent: f.o.sent, elsewhere: f.earlier || f.kept}
		notes, err = writeResults(ctx, f.client, e.Result, func() ([]string, error) { return files.write(ctx, sub, e.Result) })
		if f.earlier {
			notes, err = explainEarlierFiles(e.Result, notes, err)
		}
		err = f.adviseFetch(e.Result, err)
		f.failed = cmp.Or(err, f.failed)
	}
	f.printer.event(label, e)
	f.ended++
	f.out.remark(label, e.Result.Notice)
	f.endings.add(e.Index, label, e.Result, err)
	f.sayHint(e)
	for _, n := range notes {
		if f.endings.several {
			n = label + ": " + n
		}
		f.out.note("%s", n)
	}
}

// adviseFetch adds to an error about a full disk how to get the files later. An agent in this process ends with the command.
func (f *follower) adviseFetch(t *api.TaskStatus, err error) error {
	var unfit *noRoomError
	if !errors.As(err, &unfit) || f.client.Addr() == client.ThisProcess {
		return err
	}
	return fmt.Errorf("%w; the agent still has the files: scagent fetch -out-dir DIR %s", err, t.ID)
}

// shellHint returns advice if the user gave a whole shell line as the name of the program, or a pattern of
// -in without quotes; else it is empty.
func shellHint(o *submitOptions, t *api.TaskStatus) string {
	if t.Reason != tasks.NotFound || t.Kind != tasks.Command {
		return ""
	}
	if advice, _ := o.unquoted(); advice != "" {
		return advice
	}
	if len(o.operands) != 1 || !strings.ContainsAny(o.operands[0], " |;&<>") {
		return ""
	}
	return "this was taken as the name of one program; to run a shell line, use: -shell " + clean(tasks.QuoteWord(o.operands[0]))
}
