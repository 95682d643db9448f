package follow

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/scagent/scagent/command/internal/cmdutil"
)

// ErrMixedOutput says that standard output has received parts of two attempts of a task.
var ErrMixedOutput = errors.New("standard output contains part of a lost attempt, followed by the different output of the next")

// stdoutKind says what happens to the output of an attempt that another one has replaced.
type stdoutKind uint8

const (
	// forPeople is a terminal, or a log that also receives standard error. The warning stands between
	// the two outputs.
	forPeople  stdoutKind = iota
	forProgram            // a pipe or a socket, which can't take anything back
	ownFile               // a regular file
)

// stdoutTarget is what standard output is connected to.
type stdoutTarget struct {
	kind      stdoutKind
	file      *os.File
	keptBytes int64 // the size of a regular file before the command wrote to it, plus the output of failed attempts
}

func stdoutTargetOf(e *cmdutil.Env) stdoutTarget {
	out, _ := e.Stdout.(*os.File)
	info, err := out.Stat()
	if err != nil || info.Mode()&fs.ModeDevice != 0 {
		return stdoutTarget{}
	}

	stderr, _ := e.Stderr.(*os.File)
	if other, err := stderr.Stat(); err == nil && os.SameFile(info, other) {
		return stdoutTarget{}
	}

	if info.Mode().IsRegular() {
		return stdoutTarget{kind: ownFile, file: out, keptBytes: info.Size()}
	}
	return stdoutTarget{kind: forProgram}
}

// takeBack removes the last bytes from standard output, and reports whether it could. It does so
// only if they are all that a regular file has grown by, so that no other writer loses anything.
func (s *Streams) takeBack(bytes int64) bool {
	t := &s.stdout
	if t.kind != ownFile || s.Out.Flush() != nil {
		return false
	}

	end := t.keptBytes + bytes
	offset, _ := t.file.Seek(0, io.SeekCurrent)
	if info, err := t.file.Stat(); err != nil || info.Size() != end || offset != end {
		return false
	}

	if err := t.file.Truncate(t.keptBytes); err != nil {
		return false
	}
	_, err := t.file.Seek(t.keptBytes, io.SeekStart)
	return err == nil
}

// MixedOutput returns ErrMixedOutput, with advice, if a program would read the output of two attempts
// as one. Otherwise it returns nil.
func (s *Streams) MixedOutput() error { return s.mixedOutput }
