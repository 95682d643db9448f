//go:build unix

package process

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// bufferBytes is the capacity of a pipe.
	bufferBytes = 64 << 10
	// tailBytes bounds the last read of a pipe whose writer could not be killed. An
	// unprivileged process can make a pipe hold no more than this.
	tailBytes = 1 << 20
)

var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// devNull replaces streams that the caller does not need. All programs share it.
var devNull = openOnce(func() (*os.File, error) { return os.OpenFile(os.DevNull, os.O_RDWR, 0) })

// streams are the agent's ends of a program's standard streams.
type streams struct {
	s      *Spec
	stdin  *os.File      // nil: not a pipe
	copied chan struct{} // closed when the copying to stdin has ended; nil: it has not begun
	out    [2]stream     // stdout and stderr
	pipes  []*stream     // those of out that are read, and not discarded
	theirs []*os.File    // the program's ends of the pipes
}

// stream is a pipe that the agent reads.
type stream struct {
	output          // of the goroutine that reads the pipe, until it closes done
	f      *os.File // nil: the output is discarded
	done   chan struct{}
}

// openStreams makes the pipes, and returns them with the program's standard files.
func openStreams(s *Spec) (*streams, [3]uintptr, error) {
	null, err := devNull()
	if err != nil {
		return nil, [3]uintptr{}, err
	}
	st := &streams{s: s}
	files := [3]*os.File{null, null, null}
	switch in := s.Stdin.(type) {
	case nil:
	case *os.File:
		files[0] = in
	default:
		files[0], st.stdin, err = os.Pipe()
		st.theirs = append(st.theirs, files[0])
	}
	for i, w := range []io.Writer{s.Stdout, s.Stderr} {
		if i == 0 && s.Resident {
			files[1] = w.(*os.File)
		} else if w != nil && err == nil {
			out := &st.out[i]
			out.output = output{w: w, limit: s.Limits.Output}
			out.done = make(chan struct{})
			out.f, files[i+1], err = os.Pipe()
			st.pipes = append(st.pipes, out)
			st.theirs = append(st.theirs, files[i+1])
		}
	}
	if err != nil {
		st.closeTheirs()
		st.abort()
		return nil, [3]uintptr{}, err
	}
	return st, [3]uintptr{files[0].Fd(), files[1].Fd(), files[2].Fd()}, nil
}

// closeTheirs closes the agent's copies of the program's ends, after the start has succeeded or
// failed.
func (st *streams) closeTheirs() {
	for _, f := range st.theirs {
		f.Close()
	}
}

// abort closes the agent's ends when the program was not started.
func (st *streams) abort() {
	st.stdin.Close() // an error: it is nil
	for _, out := range st.pipes {
		out.f.Close()
	}
}

// copy starts the goroutines that copy the streams. closeStdin, wait and cut end them.
func (st *streams) copy() {
	for _, out := range st.pipes {
		go out.copy()
	}
	if st.stdin == nil {
		return
	}
	st.copied = make(chan struct{})
	go func() {
		defer close(st.copied)
		io.Copy(st.stdin, st.s.Stdin) // an error: the program stopped reading
		st.stdin.Close()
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

// wait waits for the end of the output, and reports whether it came within d.
func (st *streams) wait(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	for _, out := range st.pipes {
		select {
		case <-out.done:
		case <-t.C:
			return false
		}
	}
	return true
}

// cut ends the output after the bytes that are in the pipes now.
func (st *streams) cut() {
	for _, out := range st.pipes {
		out.f.SetReadDeadline(time.Now()) // an error: it is closed already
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
		o.tail(buf[:])
	}
}

// tail reads the bytes that are in the pipe now, past the read deadline.
func (o *stream) tail(buf []byte) {
	raw, err := o.f.SyscallConn()
	if err != nil {
		return
	}
	for left := tailBytes; left > 0; {
		n := 0
		raw.Control(func(fd uintptr) { n, err = unix.Read(int(fd), buf) })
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
