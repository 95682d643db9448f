package children

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// Warm is the process of an interpreter. Its standard output and error belong to the current call. Its last two
// arguments name the pipes for frames, first the one that it reads: descriptors on Unix, and paths on Windows. The
// descriptors of Spec.ExtraFiles precede them.
//
// The caller of Start or Take owns the process until it calls Keep or End.
type Warm struct {
	// Key is equal for processes that are interchangeable.
	Key string
	// Home is the caller's state for the process. It is closed after the exit, unless it is nil.
	Home interface{ Close() }
	// BeforeEnd is called before the Pool ends the process, which may have exited already. It may be nil.
	BeforeEnd func()

	pool           *Pool
	proc           *proc
	stdout, stderr *relay
	usage          usage
	isSpent        bool           // it makes no further call, but runs until End
	ended          sync.WaitGroup // counts the end after an eviction
}

// usage is the body of a usageFrame: numbers of 64 bits, counted from the start of the process.
type usage [3]int64

// The indexes of a usage.
const (
	userMicroseconds = iota
	systemMicroseconds
	peakMemoryBytes
)

// FirstExtraFile is the descriptor of the first of Spec.ExtraFiles in an interpreter. The pipes for frames have the two before it.
const FirstExtraFile = process.FirstExtraFile + 2

// Start starts an interpreter, and does not wait for it. The Spec of g has its directory and its standard input. Its
// ExtraFiles are closed after the exit.
func (p *Pool) Start(g *Program) (*Warm, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	frames, errFrames := openFramePipes()
	stdout, theirStdout, errStdout := os.Pipe()
	stderr, theirStderr, errStderr := os.Pipe()
	theirs := slices.Concat([]*os.File{theirStdout, theirStderr}, frames.theirs, g.Spec.ExtraFiles)
	if err := errors.Join(errFrames, errStdout, errStderr, p.ctx.Err()); err != nil {
		closeAll(frames.in, frames.out, stdout, stderr)
		closeAll(theirs...)
		return nil, fmt.Errorf("start %s: %w", g.Name, err)
	}

	spec := g.Spec
	spec.Argv = slices.Concat(spec.Argv, descriptorsOf(spec.ExtraFiles), frames.names)
	spec.ExtraFiles = slices.Concat(frames.theirs, spec.ExtraFiles)
	spec.Stdout = theirStdout
	spec.Stderr = theirStderr
	if u := spec.User; u != nil { // only the owner can open /dev/stdout; after an error the descriptors still work
		theirStdout.Chown(int(u.UID), int(u.GID))
		theirStderr.Chown(int(u.UID), int(u.GID))
	}

	w := &Warm{
		pool:   p,
		proc:   newProc(g, frames.in, frames.out),
		stdout: newRelay(stdout, spec.Limits.Output),
		stderr: newRelay(stderr, spec.Limits.Output),
	}
	w.proc.warm = w
	p.warm.add()
	p.runLocked(w.proc, &spec, theirs...)
	return w, nil
}

func descriptorsOf(extra []*os.File) (names []string) {
	for i := range extra {
		names = append(names, strconv.Itoa(FirstExtraFile+i))
	}
	return names
}

// framePipes carry the frames of an interpreter.
type framePipes struct {
	in, out *os.File   // the agent's ends
	theirs  []*os.File // for Spec.ExtraFiles
	names   []string   // for its arguments
}

// Call makes a call. It returns when the process has answered or exited, and the output of the call is written.
func (w *Warm) Call(ctx context.Context, a *tasks.Attempt, input []byte) tasks.Outcome {
	before := w.usage
	w.stdout.attach(a.Stdout)
	w.stderr.attach(a.Stderr)

	peak := process.WatchPeak(w.proc.program.Spec.Marks)
	r, err := w.proc.call(ctx, &Call{Attempt: a, Input: input})

	out := w.outcome(ctx, r, err)
	out.StdoutBytes = w.stdout.detach()
	out.StderrBytes = w.stderr.detach()
	out.User = time.Duration(w.usage[userMicroseconds]-before[userMicroseconds]) * time.Microsecond
	out.System = time.Duration(w.usage[systemMicroseconds]-before[systemMicroseconds]) * time.Microsecond
	out.MaxRSS = w.PeakMemoryBytes()
	out.Cost = process.CostOfPeak(peak.Stop().Sum)

	if limit := w.stdout.limit; limit > 0 && max(out.StdoutBytes, out.StderrBytes) > limit {
		process.NoteCutOutput(&out)
	}
	return out
}

// outcome returns the outcome of a call that had the result r, or else the error.
func (w *Warm) outcome(ctx context.Context, r *Result, err error) tasks.Outcome {
	c := w.proc
	switch {
	case ctx.Err() != nil:
		return process.Failure(ctx, ctx.Err())
	case err == nil:
		return r.outcome()
	case errors.As(err, new(violation)):
		return c.program.violated(err)
	case c.err != nil:
		return process.Failure(ctx, c.err)
	case c.exit.Stopped != 0:
		return tasks.Outcome{Code: tasks.Cancelled, Text: errKill.Error()}
	}
	return c.program.Crashed(&Crash{Exit: c.exit, Ready: c.ready})
}

// stopBySignal stops the process as a command is stopped, and waits for its exit. ctx has ended.
func (c *proc) stopBySignal(ctx context.Context, call *Call) {
	c.cancel(context.Cause(ctx))

	select {
	case <-c.exited:
	case <-call.Attempt.Kill:
		c.kill()
		<-c.exited
	}
}

// PeakMemoryBytes returns the most memory that the process had up to its last result; 0: unknown.
func (w *Warm) PeakMemoryBytes() int64 { return w.usage[peakMemoryBytes] }

// Alive reports whether the process can be called again.
func (w *Warm) Alive() bool { return !w.isSpent && w.proc.ctx.Err() == nil }

// End kills the process, waits for its exit, and closes its Home.
func (w *Warm) End() {
	w.pool.mu.Lock()
	w.pool.warm.busy--
	w.pool.mu.Unlock()

	w.end()
}

func (w *Warm) end() {
	if w.BeforeEnd != nil {
		w.BeforeEnd()
	}

	w.proc.close()
	<-w.proc.exited

	w.stdout.close()
	w.stderr.close()
	if w.Home != nil {
		w.Home.Close()
	}
}
