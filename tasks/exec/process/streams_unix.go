//go:build unix

package process

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

const (
	// bufferBytes is the capacity of a pipe.
	bufferBytes = 64 << 10
	// tailBytes bounds the last read of a pipe whose writer could not be killed. An
	// unprivileged process can make a pipe hold no more than this.
	tailBytes = 1 << 20
)

// Indexes of streams.out.
const (
	stdoutStream = iota
	stderrStream
)

var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// devNull replaces streams that the caller does not need. All programs share it.
var devNull = openOnce(func() (int, error) { return unix.Open(os.DevNull, unix.O_RDWR|unix.O_CLOEXEC, 0) })

// streams are the agent's ends of a program's standard streams.
//
// Output goes through pipes, with one buffer in memory for each. While a Write blocks, the pipe
// fills up and the program blocks. A program may close its output early and keep running. After the
// main process has exited, the rest of each pipe is read. A process outside the group that still
// holds a pipe open has Spec.Linger to finish. It is then killed or, if it cannot be found, loses
// its reader.
//
// With Spec.Terminal, the program leads a session on a pseudo terminal, whose output ends with the
// main process.
type streams struct {
	s       *Spec
	stdin   *os.File      // the pipe to the program's stdin; nil if there is none
	copied  chan struct{} // closed when the copying to stdin has ended; nil: it has not begun
	out     [2]stream     // stdout and stderr
	pipes   []*stream     // the elements of out that are read rather than discarded
	theirs  []int         // the program's ends of the pipes
	copying bool          // copyOutput was called
}

// stream is a pipe that the agent reads.
type stream struct {
	output // belongs to the reading goroutine until it closes done
	fd     int
	f      *os.File // owns fd once copyOutput has run, or from the start for a terminal
	done   chan struct{}
}

// openStreams makes the pipes, and returns them with the program's standard files.
func openStreams(s *Spec) (_ *streams, files [3]uintptr, err error) {
	if s.Terminal != nil {
		return openTerminal(s)
	}

	null, err := devNull()
	if err != nil {
		return nil, files, err
	}

	st := &streams{s: s}
	files = [3]uintptr{uintptr(null), uintptr(null), uintptr(null)}
	if err := st.connect(&files); err != nil {
		st.closeTheirs()
		st.abort()
		return nil, files, os.NewSyscallError("pipe", err)
	}

	st.giveToUser()
	return st, files, nil
}

// withExtraFiles appends the descriptors of extra to a program's three standard descriptors,
// placing them from FirstExtraFile on.
func withExtraFiles(files []uintptr, extra []*os.File) []uintptr {
	for i, f := range extra {
		files = helper.WithFile(files, FirstExtraFile+i, f.Fd())
	}
	return files
}

// giveToUser makes the program's user the owner of the pipes. On Linux only the owner can open a pipe again, as
// /dev/stdout does.
func (st *streams) giveToUser() {
	u := st.s.User
	if u == nil {
		return
	}

	for _, fd := range st.theirs {
		unix.Fchown(fd, int(u.UID), int(u.GID)) // if this fails, the descriptor itself still works
	}
}

// connect sets files to the descriptors for the program's stdin, stdout and stderr, creating pipes
// as needed. It leaves the entry for a stream that is nil in the Spec unchanged.
func (st *streams) connect(files *[3]uintptr) (err error) {
	switch in, isFile := st.s.Stdin.(*os.File); {
	case st.s.Stdin == nil:
	case isFile && !st.s.User.cannotReopen(in):
		files[unix.Stdin] = in.Fd()
	default:
		if files[unix.Stdin], err = st.pipeStdin(); err != nil {
			return err
		}
	}

	switch {
	case st.s.Resident:
		files[unix.Stdout] = st.s.Stdout.(*os.File).Fd()
	case st.s.Stdout != nil:
		if files[unix.Stdout], err = st.pipeOutput(&st.out[stdoutStream], st.s.Stdout); err != nil {
			return err
		}
	}

	switch f, isFile := st.s.Stderr.(*os.File); {
	case isFile && st.s.Resident:
		files[unix.Stderr] = f.Fd()
	case st.s.Stderr != nil:
		files[unix.Stderr], err = st.pipeOutput(&st.out[stderrStream], st.s.Stderr)
	}
	return err
}

// cannotReopen reports whether f is a private file of another user, which u could not open as /dev/stdin. u may be nil.
func (u *User) cannotReopen(f *os.File) bool {
	if u == nil || u.UID == 0 {
		return false
	}

	var info unix.Stat_t
	err := unix.Fstat(int(f.Fd()), &info)
	isRegular := err == nil && info.Mode&unix.S_IFMT == unix.S_IFREG
	return isRegular && info.Uid != u.UID && info.Mode&unix.S_IROTH == 0
}

// pipeStdin makes the pipe of the standard input, and returns the program's end.
func (st *streams) pipeStdin() (uintptr, error) {
	ends, err := blockingPipe()
	if err != nil {
		return 0, err
	}
	readEnd, writeEnd := ends[0], ends[1]

	st.stdin = watched(writeEnd)
	st.theirs = append(st.theirs, readEnd)
	return uintptr(readEnd), nil
}

// pipeOutput creates the pipe for an output stream that will be copied to w. It stores the agent's
// end in out, and returns the program's end.
func (st *streams) pipeOutput(out *stream, w io.Writer) (uintptr, error) {
	ends, err := blockingPipe()
	if err != nil {
		return 0, err
	}
	readEnd, writeEnd := ends[0], ends[1]

	*out = stream{output: output{w: w, limit: st.s.Limits.Output}, fd: readEnd}
	st.pipes = append(st.pipes, out)
	st.theirs = append(st.theirs, writeEnd)
	return uintptr(writeEnd), nil
}

// watched wraps one end of a pipe in an *os.File that uses Go's poller, so that it supports
// deadlines and doesn't block a thread.
func watched(fd int) *os.File {
	unix.SetNonblock(fd, true)
	return os.NewFile(uintptr(fd), "pipe")
}

// closeTheirs closes the agent's copies of the program's ends, after the start has succeeded or
// failed.
func (st *streams) closeTheirs() {
	for _, fd := range st.theirs {
		unix.Close(fd)
	}
}

// abort closes the agent's ends when the program was not started.
func (st *streams) abort() {
	if st.s.Terminal != nil {
		st.hangUp()
		st.out[stdoutStream].f.Close()
		return
	}

	st.stdin.Close() // harmless if it is nil
	for _, out := range st.pipes {
		unix.Close(out.fd)
	}
}

// outputEnded reports whether no process can write to the pipes any more.
func (st *streams) outputEnded() bool {
	var ends []unix.PollFd
	for _, out := range st.pipes {
		ends = append(ends, unix.PollFd{Fd: int32(out.fd)})
	}
	n, _ := unix.Poll(ends, 0) // with no events requested, Poll counts the pipes without a writer
	return n == len(ends)
}

// copyOutput starts the goroutines that copy the output. wait and cut end them.
func (st *streams) copyOutput() {
	st.copying = true
	for _, out := range st.pipes {
		if out.f == nil {
			out.f = watched(out.fd)
		}
		out.done = make(chan struct{})
		go out.copy()
	}
}

// copyStdin starts the goroutine that copies the standard input.
func (st *streams) copyStdin() {
	if st.stdin == nil || st.s.Stdin == nil {
		return
	}

	st.copied = make(chan struct{})
	go func() {
		defer close(st.copied)
		io.Copy(st.stdin, st.s.Stdin) // fails if the program stops reading
		st.stdin.Close()
		st.hangUp()
	}()
}

// closeStdin ends the copying to a program that has exited.
func (st *streams) closeStdin() {
	if st.copied != nil {
		st.stdin.Close() // unblocks a Write
		st.s.closeStdin()
		<-st.copied
	}
}

// wait waits up to d for the output to end, and reports whether it did. If copyOutput was never
// called, the output must already have ended, and wait copies it from the pipes itself.
func (st *streams) wait(d time.Duration) bool {
	if !st.copying {
		for _, out := range st.pipes {
			out.tail()
			unix.Close(out.fd)
		}
		return true
	}

	t := time.NewTimer(d)
	defer t.Stop()
	for _, out := range st.pipes {
		select {
		case <-out.done:
		case <-t.C:
			return st.allRead() // on a busy machine, the output may have ended too
		}
	}
	return true
}

// allRead reports whether all pipes were read to their end.
func (st *streams) allRead() bool {
	for _, out := range st.pipes {
		select {
		case <-out.done:
		default:
			return false
		}
	}
	return true
}

// cut makes the readers stop once they have copied what is already in the pipes, and waits for
// them.
func (st *streams) cut() {
	for _, out := range st.pipes {
		out.f.SetReadDeadline(time.Now()) // fails if it is already closed
	}
	for _, out := range st.pipes {
		<-out.done
	}
}

// copy reads the pipe to its end.
func (o *stream) copy() {
	buf := buffers.Get().(*[bufferBytes]byte)
	defer close(o.done)
	defer buffers.Put(buf)
	defer o.f.Close()

	_, err := io.CopyBuffer(o, struct{ io.Reader }{o.f}, buf[:]) // a *os.File would use a buffer of its own
	if errors.Is(err, os.ErrDeadlineExceeded) {
		o.tail()
	}
}

// tail reads the bytes that are in the pipe now.
func (o *stream) tail() {
	buf := buffers.Get().(*[bufferBytes]byte)
	defer buffers.Put(buf)

	for left := tailBytes; left > 0; {
		n, err := unix.Read(o.fd, buf[:])
		if err == unix.EINTR {
			continue
		}
		if n <= 0 {
			return
		}

		o.Write(buf[:n])
		left -= n
	}
}
