package shipped

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/frame"
	"github.com/scagent/scagent/tasks/runner/function"
)

// Serve runs the functions for the worker that has started this process, and then ends the process. In any other process
// it returns at once.
func Serve(functions *function.Registry) {
	if len(os.Args) != 2 || os.Args[1] != argument {
		return
	}
	conn, err := net.FileConn(os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, "only scagent starts the program with this argument:", err)
		os.Exit(2)
	}
	os.Stdin.Close() // functions and their processes must not read the socket
	os.Stdin, _ = os.Open(os.DevNull)
	logger := slog.New(slog.NewJSONHandler(logWriter{conn}, &slog.HandlerOptions{Level: slog.LevelDebug}))
	calls := make(chan func() *answer)
	go func() { // one for all calls: the stack of a new goroutine takes longer to grow than a small function takes to run
		defer send(conn, &answer{Code: tasks.Panic, Text: "panic: the function ended its goroutine"})
		for call := range calls {
			send(conn, call()) // after an error the next read fails too
		}
	}()
	stop := func(error) {}
	for in := bufio.NewReader(conn); ; {
		var r request
		if frame.Decode(in, &r, maxFrameBytes) != nil {
			os.Exit(0) // the worker has ended
		}
		if r.Stop != 0 {
			stop(&tasks.StopError{Reason: r.Stop})
			continue
		}
		ctx, cancel := context.WithCancelCause(context.Background())
		stop = cancel
		calls <- func() *answer {
			defer cancel(nil)
			return r.call(ctx, functions, logger)
		}
	}
}

// call calls the function of a request.
func (r *request) call(ctx context.Context, functions *function.Registry, logger *slog.Logger) *answer {
	if r.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.Timeout, &tasks.StopError{Reason: tasks.StopTimeout, After: r.Timeout})
		defer cancel()
	}
	for name, value := range r.Env {
		os.Setenv(name, value)
		defer os.Unsetenv(name)
	}
	var stack bytes.Buffer
	out := functions.Run(ctx, &tasks.Attempt{
		Task: &tasks.Task{Kind: tasks.Function, Name: r.Function, Packed: r.Packed, Args: r.Args, Metadata: r.Metadata, FileValue: true},
		ID:   tasks.ID(r.Task), Run: tasks.ID(r.Run), N: r.Attempt, Node: r.Node, Caller: r.Caller, CallerID: r.CallerID, Logger: logger, Stderr: &stack,
	})
	return &answer{Code: out.Code, Final: out.Fault == tasks.FaultFinal, Text: out.Text, Stack: stack.Bytes(), Value: out.Value, Encoding: out.Encoding}
}

// logWriter sends records of the log to the worker.
type logWriter struct{ to net.Conn }

func (w logWriter) Write(record []byte) (int, error) {
	return len(record), send(w.to, &answer{Log: record})
}
