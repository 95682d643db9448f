package cmdutil

import (
	"errors"
	"io"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Messages returns the printer for this command's standard error. The methods below are shorthands for it.
func (e *Env) Messages() cmdmsg.Printer {
	return cmdmsg.Printer{
		Writer: func() io.Writer { return e.Stderr },
		Color:  e.ErrTerminal && e.allowsColor(),
		Quiet:  e.Quiet,
	}
}

// Error prints an error. Most commands return theirs instead.
func (e *Env) Error(format string, a ...any) { e.Messages().Error(format, a...) }

// Warn prints a warning, even with -q.
func (e *Env) Warn(format string, a ...any) { e.Messages().Warn(format, a...) }

// Note prints a note, except with -q.
func (e *Env) Note(format string, a ...any) { e.Messages().Note(format, a...) }

// Hint prints a hint by itself, except with -q.
func (e *Env) Hint(format string, a ...any) { e.Messages().Hint(format, a...) }

// Status prints progress or a confirmation without a label, except with -q.
func (e *Env) Status(format string, a ...any) { e.Messages().Status(format, a...) }

// WarnOf prints text as a warning. It escapes control characters, so it is safe for text from
// another host.
func (e *Env) WarnOf(text string) { e.Warn("%s", printable.Text(text)) }

// NoteOf prints text as a note, except with -q. It escapes control characters, so it is safe for
// text from another host.
func (e *Env) NoteOf(text string) { e.Note("%s", printable.Text(text)) }

// RecordWait records a message that Status has printed about a wait. If the wait ends in an error,
// Fail doesn't repeat the hints and notes of that message.
func (e *Env) RecordWait(text string) {
	if !e.Quiet {
		e.waitedFor = text
	}
}

// Fail prints an error and returns the exit status. It prints nothing if standard output is closed.
func (e *Env) Fail(err error) int {
	if errors.Is(err, ErrClosed) {
		return ExitPipe
	}

	text := printable.Text(InTermsOfFlags(WithUpgradeHint(err).Error(), e.Args))
	e.Error("%s", cmdmsg.WithoutRepeats(text, e.waitedFor))
	return ExitFailed
}
