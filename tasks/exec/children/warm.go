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
	"github.com/scagent/scagent/tasks/execution"
)

// Warm is an interpreter process that stays running between calls. Its standard output and error go
// to the current call, so frames use two separate pipes.
//
// The last two arguments of the process identify these pipes, beginning with the one that it reads.
// They are descriptor numbers on Unix, and paths on Windows. The descriptor numbers of
// Spec.ExtraFiles come just before them.
//
// The caller of Start or Take owns the process until it calls Keep or End.
type Warm struct {
	// Key identifies interchangeable interpreters. Take returns only one with the requested key.
	Key string
	// Home is any state that the caller keeps for the process. If it is not nil, it is closed after
	// the process exits.
	Home interface{ Close() }
	// BeforeEnd is called before the Pool ends the process, which may have exited already. It may be nil.
	BeforeEnd func()

	pool           *Pool
	proc           *proc
	stdout, stderr *relay
	usage          usage
	isSpent        bool           // it takes no more calls, but keeps running until End
	ended          sync.WaitGroup // waits for an evicted process to end
}

// usage is the body of a usageFrame. It has three 64-bit numbers, which cover the time since the
// process started.
type usage [3]int64

// Indexes into a usage.
const (
	userMicroseconds = iota
	systemMicroseconds
	peakMemoryBytes
)

// FirstExtraFile is the descriptor at which an interpreter finds the first of Spec.ExtraFiles. The
// two descriptors before it are the pipes for frames.
const FirstExtraFile = process.FirstExtraFile + 2

// Start starts an interpreter without waiting for it to be ready. g.Spec supplies its directory and
// standard input. The files in g.Spec.ExtraFiles are closed after the process exits.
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
	if u := spec.User; u != nil { // only the owner can open /dev/stdout; if Chown fails, the descriptors still work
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
	theirs  []*os.File // the child's ends, to add to Spec.ExtraFiles
	names   []string   // the arguments that tell the child where its ends are
}

// Call runs one call in the interpreter. It returns once the process has answered or exited, and
// all of the call's output has been written.
func (w *Warm) Call(ctx context.Context, a *execution.Attempt, input []byte) tasks.Outcome {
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

// outcome converts the result of a call, or the error that it failed with, into an Outcome.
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

// stopBySignal stops the interpreter with the signals that stop a command, and waits for it to
// exit. ctx must already have ended.
func (c *proc) stopBySignal(ctx context.Context, call *Call) {
	c.cancel(context.Cause(ctx))

	select {
	case <-c.exited:
	case <-call.Attempt.Kill:
		c.kill()
		<-c.exited
	}
}

// PeakMemoryBytes returns the peak memory of the process as of its last result, or 0 if that is
// unknown.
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
