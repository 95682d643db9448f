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
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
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

// Streams buffers standard output and standard error. Text comes out in the order in which it was
// written, even if it alternates between the two.
type Streams struct {
	Out, Err *bufio.Writer
	last     *bufio.Writer // the one that was written to last
	// Open reports whether the last line on the terminal has no line end yet.
	Open bool
	// Bar is erased before any text is written. It may be nil.
	Bar *Bar
	// Printer prints messages in their place among the output of tasks.
	cmdmsg.Printer
	// Notices prints the notes and warnings about task results. Set it to nil if they are printed
	// elsewhere.
	Notices *notice.Printer
	// leftTemp is set once the note about files left on workers has been printed.
	leftTemp bool
	// earlierRoundNoted reports whether the note about the output of an earlier round was written.
	earlierRoundNoted bool
	// preparingSince is when workers were first reported to be preparing tasks. It is zero if they
	// aren't.
	preparingSince time.Time
	// preparationNoted reports whether the message about a long preparation was written.
	preparationNoted bool

	stdout      stdoutTarget
	mixedOutput error // see MixedOutput
}

func NewStreams(e *cmdutil.Env) *Streams {
	s := &Streams{Printer: e.Messages(), stdout: stdoutTargetOf(e)}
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

// shown is the writer behind Streams.Out and Streams.Err. It erases the progress bar before each
// write, and records whether the terminal's last line is unfinished.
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

// WriterOf returns the writer for stream, which is Stdout or Stderr. Write errors are reported by
// Flush.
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

// NoteTemp tells the user, at most once, that a job's temporary files were left on the workers.
func (s *Streams) NoteTemp(job tasks.ID, t *api.TaskStatus) {
	if len(t.Temp) > 0 && !s.leftTemp {
		s.leftTemp = true
		s.Note("%s", delivery.TempNote(job))
	}
}

// noteTurn warns that a task has switched to another attempt, so its earlier output should be
// ignored. turn is the result of turnText.
func (s *Streams) noteTurn(turn string) {
	s.Warn("%s, so ignore its earlier output", turn)
}

// noteEarlierRound tells the user, at most once, when a task's output is from an earlier round
// because its retry didn't run.
func (s *Streams) noteEarlierRound(e *api.StreamEvent) {
	isInherited := e.Type == api.StreamOutput && !e.Retry.IsZero() && e.Attempt == 0
	if isInherited && !s.earlierRoundNoted {
		s.earlierRoundNoted = true
		s.Note("the retry of task %s didn't run, so this output is from an earlier round", e.Task.Short())
	}
}

// noteCut warns if bytes are missing from the output in e. The warning is printed even with -q.
func (s *Streams) noteCut(label string, e *api.StreamEvent) {
	if e.CutBytes > 0 {
		s.Warn("%s: %d bytes are missing from the middle of %s", label, e.CutBytes, streamNames[StreamIndex(e.Stream)])
	}
}

// LevelOfNotice returns the message level for a notice from the agent. A notice that explains a
// wait is a status, which is printed without a label.
func LevelOfNotice(text string) cmdmsg.Level {
	if strings.HasPrefix(text, "waiting") {
		return cmdmsg.Status
	}
	return cmdmsg.Note
}
