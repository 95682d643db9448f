package follow

import (
	"bufio"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/command/internal/once"
	"github.com/scagent/scagent/tasks"
)

const (
	Stdout = "stdout"
	Stderr = "stderr"
)

// StreamIndex returns 1 for standard error, and otherwise 0.
func StreamIndex(stream string) int { return max(0, slices.Index(streamNames, stream)) }

var streamNames = []string{Stdout, Stderr}

// Streams are standard output and standard error, both buffered. Text comes out in the order
// in which it was written, also if it alternates between the two.
type Streams struct {
	Out, Err *bufio.Writer
	last     *bufio.Writer // the one that was written to last
	// Open reports whether the last line on the terminal has no line end yet.
	Open bool
	// Bar is erased before any text is written. It may be nil.
	Bar *Bar
	// Printer prints messages in their place among the output of tasks.
	message.Printer
	// Notices shows the notices of results. nil: another part of the program does.
	Notices *notice.Printer
	// leftTemp reports whether the note about files that stay on workers was written.
	leftTemp bool
	// earlierRoundNoted reports whether the note about the output of an earlier round was written.
	earlierRoundNoted bool
	// preparingSince is when the present preparation was first reported; zero: there is no preparation.
	preparingSince time.Time
	// preparationNoted reports whether the message about a long preparation was written.
	preparationNoted bool
}

func NewStreams(e *cmdutil.Env) *Streams {
	s := &Streams{Printer: e.Messages()}
	s.Printer.Writer = func() io.Writer { return s.WriterOf(Stderr) }
	s.Out = bufio.NewWriterSize(&shown{e.Stdout, s, e.Terminal}, 64<<10)
	s.Err = bufio.NewWriterSize(&shown{e.Stderr, s, e.ErrTerminal}, 16<<10)
	s.last = s.Out
	s.Notices = &notice.Printer{
		Quiet: e.Quiet,
		Write: s.showNotice,
		IsNew: func(condition string) bool { return once.IsNew(e, condition) },
	}
	return s
}

func (s *Streams) showNotice(n notice.Notice) {
	if n.Code.WarnsOfData() {
		s.Warn("%s", n.Text)
	} else {
		s.Note("%s", n.Text)
	}
}

// shown erases the bar, and records whether the last line on a terminal has ended.
type shown struct {
	w        io.Writer
	streams  *Streams
	terminal bool
}

func (s *shown) Write(b []byte) (int, error) {
	s.streams.Bar.Clear()

	if s.terminal && len(b) > 0 {
		s.streams.Open = b[len(b)-1] != '\n'
	}
	return s.w.Write(b)
}

// WriterOf returns the writer of a task's stream. Write errors show in Flush.
func (s *Streams) WriterOf(stream string) *bufio.Writer {
	w := s.Out
	if stream == Stderr {
		w = s.Err
	}
	if w != s.last {
		s.last.Flush() // the writer keeps its error, and flush returns it
		s.last = w
	}
	return w
}

// Flush writes the buffered text. It returns the error of standard output only: an error of
// standard error cannot be reported.
func (s *Streams) Flush() error {
	s.Err.Flush()
	return cmdutil.WriteError("write standard output: ", s.Out.Flush())
}

// NoteTemp says once that the files of a job stay on their workers.
func (s *Streams) NoteTemp(job tasks.ID, t *api.TaskStatus) {
	if len(t.Temp) > 0 && !s.leftTemp {
		s.leftTemp = true
		s.Note("%s", delivery.TempNote(job))
	}
}

// noteTurn reports another attempt at a task whose earlier output was printed. turn is a turnText.
func (s *Streams) noteTurn(turn string) {
	s.Advise(message.Warning, "%s, so ignore its earlier output", turn)
}

// noteEarlierRound says once that output is not from the retry whose result follows.
func (s *Streams) noteEarlierRound(e *api.StreamEvent) {
	isInherited := e.Type == api.StreamOutput && !e.Retry.IsZero() && e.Attempt == 0
	if isInherited && !s.earlierRoundNoted {
		s.earlierRoundNoted = true
		s.Note("the retry of task %s didn't run, so this output is from an earlier round", e.Task.Short())
	}
}

// noteCut says how many bytes are missing in the output of an event, if any, even with -q.
func (s *Streams) noteCut(label string, e *api.StreamEvent) {
	if e.CutBytes > 0 {
		s.Warn("%s: %d bytes are missing from the middle of %s", label, e.CutBytes, streamNames[StreamIndex(e.Stream)])
	}
}

// LevelOfNotice returns the level for a notice from the agent. The reason for a wait gets no label.
func LevelOfNotice(text string) message.Level {
	if strings.HasPrefix(text, "waiting") {
		return message.Status
	}
	return message.Note
}
