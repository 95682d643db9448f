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

// Handler makes a call in a child process. The cause of ctx is a *tasks.StopError. The writers stay valid after the call.
type Handler func(ctx context.Context, input []byte, stdout, stderr io.Writer) Result

// Serve makes the calls of the agent, given the standard input and output of the process. It never returns, and ends the
// process when the agent has ended, even in the middle of a call.
func Serve(in, out *os.File, h Handler) {
	s := &server{in: bufio.NewReader(in), out: out, handle: h, stop: func(error) {}}
	out.WriteString("\n" + readyLine) // after an error the first read fails too
	go s.read()
	select {}
}

// server is the child's end of the pipes.
type server struct {
	out    *os.File
	handle Handler

	// The goroutine that reads uses these fields.
	in   *bufio.Reader
	stop context.CancelCauseFunc // of the last call
}

// read reads frames and makes the calls. During a long call another goroutine continues to read, and this one ends.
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
	defer func() { send(s.out, resultFrame, r.encode()) }() // after an error the next read fails too
	r = s.handle(ctx, input, stream{s.out, stdoutFrame}, stream{s.out, stderrFrame})
}

// stream sends each Write as a frame.
type stream struct {
	to   *os.File
	kind byte
}

func (s stream) Write(b []byte) (int, error) { return len(b), send(s.to, s.kind, b) }
