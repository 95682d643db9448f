package shipped

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/frame"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/runner/process"
)

// maxOutputBytes is how much of the output during a call is kept for the case that the process ends.
const maxOutputBytes = 32 << 10

// maxLineBytes bounds the output in one line of the log.
const maxLineBytes = 4 << 10

var errKill = &tasks.StopError{Reason: tasks.StopKill}

// proc is a process of a program. Its fields are constant, except where they say otherwise.
type proc struct {
	program *program
	conn    net.Conn
	in      *bufio.Reader   // of conn; used only by the current call
	ctx     context.Context // ends when the process is killed, or has exited
	kill    func()
	expiry  *time.Timer        // ends the process if it is idle then
	exit    chan tasks.Outcome // gets how the process has ended
	logger  *log.Logger

	mu     sync.Mutex
	output []byte // the beginning of what it has printed since its last answer
	line   []byte // output that is not logged yet
}

// start starts a process of an installed program. It calls release maxIdle after that has ended, so that a
// function that panics does not cost a copy of the program each time.
func (r *Runner) start(g *program, a *tasks.Attempt) (*proc, error) {
	conn, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(r.ctx)
	p := &proc{program: g, conn: conn, in: bufio.NewReader(conn), ctx: ctx, kill: func() { cancel(errKill) }, exit: make(chan tasks.Outcome, 1), logger: r.logger}
	p.expiry = time.AfterFunc(maxIdle, func() { r.retire(p) })
	r.logger.Printf("[INFO] worker: a shipped program starts: program=%.12s function=%q node=%s name=%q", g.hash, a.Task.Name, a.CallerID, a.Caller)
	go func() {
		defer r.release(g)
		ex, err := process.Run(ctx, &process.Spec{
			Argv: []string{g.path, argument}, Env: []string{}, Dir: "/", Stdin: theirs, Stdout: p, Stderr: p,
			Nets: r.cfg.Nets, User: r.cfg.User, Limits: r.cfg.Limits,
		})
		p.kill()
		theirs.Close()
		conn.SetDeadline(time.Now().Add(time.Second)) // a process that was not found may still have the socket
		p.expiry.Stop()
		r.retire(p)
		if err != nil {
			p.exit <- process.Failure(context.Background(), err)
		} else {
			p.exit <- p.crashed(&ex)
		}
		select {
		case <-time.After(maxIdle):
		case <-r.ctx.Done():
		}
	}()
	return p, nil
}

// Write logs what the process prints.
func (p *proc) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.line = append(p.line, b...); bytes.HasSuffix(b, []byte("\n")) || len(p.line) > maxLineBytes { // the runtime prints word by word
		p.logger.Printf("[INFO] worker: output of a shipped program: program=%.12s text=%.*q", p.program.hash, maxLineBytes, bytes.TrimSpace(p.line))
		p.line = nil
	}
	p.output = append(p.output, b[:min(len(b), maxOutputBytes-len(p.output))]...)
	return len(b), nil
}

// takeOutput returns the output that was kept, and forgets it.
func (p *proc) takeOutput() (b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b, p.output = p.output, nil
	return b
}

// runtimeError matches the reason for which the Go runtime has ended a process.
var runtimeError = regexp.MustCompile(`(?m)^(?:panic|fatal error): (.*)`)

// crashed returns the outcome of a call whose process has ended.
func (p *proc) crashed(ex *process.Exit) tasks.Outcome {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ex.Signal != "" {
		return ex.Outcome(p.ctx)
	}
	if m := runtimeError.FindSubmatch(p.output); m != nil {
		return tasks.Outcome{Code: tasks.Panic, Text: "panic: " + tasks.OneLine(string(m[1]), function.MaxTextBytes)}
	}
	return tasks.Outcome{Code: tasks.Exit, Exit: ex.Status, Text: fmt.Sprintf("the program ended with exit status %d before the function had returned", ex.Status)}
}

// call makes one call. It kills a process whose function has panicked, or has not returned within grace after ctx has ended.
func (p *proc) call(ctx context.Context, a *tasks.Attempt, packed []byte, grace time.Duration) tasks.Outcome {
	t := a.Task
	req := &request{Function: t.Name, Packed: packed, Args: t.Args, Metadata: t.Metadata, Env: a.Env,
		Task: a.ID[:], Run: a.Run[:], Attempt: a.N, Node: a.Node, Caller: a.Caller, CallerID: a.CallerID}
	if deadline, ok := ctx.Deadline(); ok {
		req.Timeout = max(1, time.Until(deadline))
	}
	sent, returned := make(chan struct{}), make(chan struct{})
	stopWatch := context.AfterFunc(ctx, func() { p.stop(process.Reason(ctx), grace, sent, returned) })
	err := send(p.conn, req)
	close(sent)
	var end *answer
	if err == nil {
		end, err = p.await(a.Logger)
	}
	if !stopWatch() {
		returned <- struct{}{} // no stop is sent after this, which would hit the next call
	}
	var out tasks.Outcome
	if err == nil {
		out, err = end.outcome()
	}
	if err != nil || out.Code == tasks.Panic {
		p.kill()
		exit := <-p.exit
		switch {
		case err == nil:
			a.Stderr.Write(end.Stack) // fails if nobody reads the output
		case errors.As(err, new(frame.Violation)):
			out = tasks.Outcome{Code: tasks.Panic, Text: "panic: the program answered with " + err.Error()}
		default:
			out = exit
			a.Stderr.Write(p.takeOutput())
		}
	}
	p.takeOutput()
	if ctx.Err() != nil {
		return process.Failure(ctx, ctx.Err())
	}
	return out
}

// stop stops the current call, and returns when it has got a value from returned.
func (p *proc) stop(reason tasks.StopReason, grace time.Duration, sent, returned <-chan struct{}) {
	if reason == tasks.StopKill {
		p.kill()
	}
	defer time.AfterFunc(grace, p.kill).Stop()
	<-sent
	if reason != tasks.StopTimeout { // the function has its deadline
		send(p.conn, &request{Stop: reason}) // fails if the process has ended
	}
	<-returned
}

// await returns the end of the current call. It passes records of the log to logger.
func (p *proc) await(logger *slog.Logger) (*answer, error) {
	for {
		var a answer
		if err := frame.Decode(p.in, &a, maxFrameBytes); err != nil || a.Log == nil {
			return &a, err
		}
		var head struct {
			Level slog.Level
			Msg   string
		}
		var fields map[string]any
		d := json.NewDecoder(bytes.NewReader(a.Log))
		d.UseNumber() // as a float64, 1048576 would be logged as 1.048576e+06
		if errors.Join(json.Unmarshal(a.Log, &head), d.Decode(&fields)) != nil || logger == nil {
			continue
		}
		var attrs []any
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			if key != slog.TimeKey && key != slog.LevelKey && key != slog.MessageKey {
				attrs = append(attrs, key, fields[key])
			}
		}
		logger.Log(p.ctx, head.Level, tasks.Clean(head.Msg), attrs...)
	}
}

// outcome returns the outcome of a call. It accepts only those that a function can have.
func (a *answer) outcome() (tasks.Outcome, error) {
	codes := []tasks.Code{tasks.OK, tasks.Failed, tasks.Panic, tasks.BadInput, tasks.NoFunction, tasks.Cancelled, tasks.Timeout}
	if !slices.Contains(codes, a.Code) || a.Encoding > tasks.Msgpack {
		return tasks.Outcome{}, frame.Violation(fmt.Sprintf("a result of code %s and encoding %d", a.Code, a.Encoding))
	}
	out := tasks.Outcome{Code: a.Code, Text: tasks.OneLine(a.Text, function.MaxTextBytes), Value: a.Value, Encoding: a.Encoding}
	if a.Final {
		out.Fault = tasks.FaultFinal
	}
	return out, nil
}
