package cmdrun

import (
	"bytes"
	"io"
	"regexp"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
)

// notFoundWatch passes a command's messages on, and notices if the shell or env reports that a
// program wasn't found. Shells write such a message at once, so each write is searched by itself.
type notFoundWatch struct {
	to       io.Writer
	message  *regexp.Regexp
	wasFound *atomic.Bool
}

// watchNotFound returns writers for the two streams, which set *seen if either has the message about
// program. A command may redirect one stream to the other.
func watchNotFound(program string, stdout, stderr io.Writer, seen *atomic.Bool) (_, _ io.Writer) {
	message := regexp.MustCompile(`(^|[ '‘])` + regexp.QuoteMeta(program) + `['’]?: (not found|command not found|No such file or directory)`)
	return notFoundWatch{stdout, message, seen}, notFoundWatch{stderr, message, seen}
}

func (w notFoundWatch) Write(b []byte) (int, error) {
	mayMatch := bytes.Contains(b, []byte("not found")) || bytes.Contains(b, []byte("No such file"))
	if mayMatch && w.message.Match(b) {
		w.wasFound.Store(true)
	}
	return w.to.Write(b)
}

// failForMissing fails a command that has run without one of its programs, even if a pipe or a later
// command has hidden that. Its changes are then never applied.
func failForMissing(out *tasks.Outcome, program string) {
	if out.Code != tasks.OK && out.Code != tasks.Exit && out.Code != tasks.NotFound {
		return
	}

	cause := out.Cause.OrZero()
	cause.Code = tasks.CauseNoProgram
	cause.Program = program

	out.Code = tasks.NotFound
	out.Exit = 127
	out.Text = program + ": no such program in the PATH of the task"
	out.Cause = &cause
}
