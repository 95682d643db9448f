package children

import (
	"bufio"
	"context"
	"io"
	"math"
	"os"
	"time"

	"github.com/scagent/scagent/tasks"
)

// Handler runs one call inside a child process. If the call is stopped, the cause of ctx is a
// *tasks.StopError. The writers stay valid after the call.
type Handler func(ctx context.Context, input []byte, stdout, stderr io.Writer) Result

// Serve runs in the child, and calls h for each call that the agent sends. in and out are the
// child's standard input and output. Serve never returns: it exits the process when the agent has
// ended, even in the middle of a call.
func Serve(in, out *os.File, h Handler) {
	s := &server{in: bufio.NewReader(in), out: out, handle: h, stop: func(error) {}}
	out.WriteString("\n" + readyLine) // if this fails, so does the first read
	go s.read()
	select {}
}

// server is the child's end of the pipes.
type server struct {
	out    *os.File
	handle Handler

	// The goroutine that reads uses these fields.
	in   *bufio.Reader
	stop context.CancelCauseFunc // cancels the latest call
}

// read receives frames and runs the calls. If a call takes longer than watchDelay, a new goroutine
// takes over the reading, and this one exits after the call.
func (s *server) read() {
	for {
		kind, body, err := receive(s.in, math.MaxInt32)
		switch {
		case err == nil && kind == stopFrame && len(body) > 0:
			s.stop(&tasks.StopError{Reason: tasks.StopReason(body[0])})
		case err == nil && kind == callFrame:
			ctx, stop := context.WithCancelCause(context.Background())
			s.stop = stop

			successor := time.AfterFunc(watchDelay, s.read)
			s.call(ctx, body)
			stop(nil)

			if !successor.Stop() {
				return
			}
		default:
			os.Exit(0) // the agent has ended
		}
	}
}

// call makes a call, and sends its result.
func (s *server) call(ctx context.Context, input []byte) {
	r := Result{Code: tasks.Panic, Text: "panic: the function ended its goroutine"}
	defer func() { send(s.out, resultFrame, r.encode()) }() // if this fails, so does the next read
	r = s.handle(ctx, input, stream{s.out, stdoutFrame}, stream{s.out, stderrFrame})
}

// stream sends each Write as a frame.
type stream struct {
	to   *os.File
	kind byte
}

func (s stream) Write(b []byte) (int, error) { return len(b), send(s.to, s.kind, b) }
