package submit

import (
	"io"
	"io/fs"
	"os"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hints"
)

// Without -stdin, a task must never mistake the user's input for an empty one. A small file is sent
// anyway. A pipe is never read, because a loop around this command may own it, so the task gets an
// error if it reads.

// maxUnaskedInputBytes is the size of the largest file on standard input that is sent without -stdin.
const maxUnaskedInputBytes = 16 << 20

// takesUnaskedInput reports whether the flags leave open what the task gets as its standard input.
func (o *Options) takesUnaskedInput() bool {
	return len(o.Flags.Given("stdin", "tty", "task")) == 0 && !o.CallsFunction()
}

// unaskedInput examines standard input, without moving its offset. It returns the contents to send,
// or else whether there may be input that the task doesn't get.
func unaskedInput(stdin io.Reader) (contents io.Reader, isUnsent bool) {
	f, _ := stdin.(*os.File)
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, false
	case info.Mode().Type() == fs.ModeNamedPipe:
		return nil, !hints.PipeHasEnded(f, info)
	case !info.Mode().IsRegular():
		return nil, false
	}

	offset, _ := f.Seek(0, io.SeekCurrent)
	if offset == 0 && 0 < info.Size() && info.Size() <= maxUnaskedInputBytes {
		return io.NewSectionReader(f, 0, info.Size()), false
	}
	return nil, offset < info.Size()
}

// noteUnsentInput warns if there is data on standard input that the task won't receive, and reports
// whether there was any. The shell's read takes the task's error for the end of the input.
func (o *Options) noteUnsentInput(e *cmdutil.Env) bool {
	if !o.leavesInputUnsent || !hints.HasUnreadInput(e) {
		return false
	}

	o.warnOfUnsentInput(e)
	return true
}

func (o *Options) warnOfUnsentInput(e *cmdutil.Env) {
	if !o.hasWarnedOfInput {
		o.hasWarnedOfInput = true
		e.Warn("standard input isn't sent to the task; hint: send it with: %s", e.LineWith("-stdin"))
	}
}
