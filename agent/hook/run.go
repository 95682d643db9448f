package hook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// warningRate is how many warnings a second are logged about one hook, after an initial burst of
// warningBurst. Without a limit, a hook that fails every other time would fill the log.
const warningRate, warningBurst = 0.1, 10

// reason is the reason for a warning about a hook.
type reason string

const (
	notEncoded reason = "event"
	notStarted reason = "start"
	timedOut   reason = "timeout"
	exited     reason = "exit"
	replied    reason = "reply"
	flooded    reason = "flood" // too much output, even if the run succeeded
	missed     reason = "missed"
)

// failure says why a run of the command failed. If reason is empty, the failure is neither logged
// nor counted.
type failure struct {
	reason reason
	text   string
}

func (f *failure) Error() string { return f.text }

// runner runs the command of one hook.
type runner struct {
	Hook
	h               *Hooks
	id              string        // identifies the hook across restarts, whatever its place in the list
	name            string        // how the log refers to the hook
	lines, warnings *rate.Limiter // limit how much is logged

	mu     sync.Mutex      // guards warned; not held over I/O
	warned map[reason]bool // warnings that are not repeated before a run succeeds
}

// follow runs the command for events until Close.
func (r *runner) follow(events Source) {
	defer events.Close()

	dropped := droppedEvents{r: r}
	defer dropped.logTotal()

	// After Close, a Source still returns the events in its queue, which are then only logged.
	for {
		e, err := events.Next(r.h.ctx)
		if err != nil {
			if r.h.ctx.Err() == nil && !errors.Is(err, api.ErrFeedClosed) {
				r.h.cfg.log().Error("hook: stopped reading events", "hook", r.name, "err", err)
			}
			return
		}

		if e.Event == api.EventMissed {
			r.h.missed.Add(max(e.Missed, 1))
			r.warn(missed, "events arrived faster than the command could handle them, so the oldest were dropped", "missed", e.Missed)
		}

		answeredHere := e.Request && r.h.answerer(e.Event) == r // Answer runs the command for it
		if !r.Pattern.Match(e.Event) || answeredHere {
			continue
		}

		origin := originOf(events)
		if r.h.positions.hasStarted(r.id, origin) {
			r.h.cfg.log().Debug("hook: already started for this event", "hook", r.name, logs.Quoted("event", e.Event))
			continue
		}

		if !r.runInTurn(&e, origin) {
			dropped.add(&e)
		}
	}
}

// runInTurn runs the command once fewer than Config.MaxRunning are running. It returns false if
// the hooks are closed first.
func (r *runner) runInTurn(e *api.Event, origin feed.Origin) bool {
	if !wake.Put(r.h.ctx, r.h.events, struct{}{}) {
		return false
	}
	defer func() { <-r.h.events }()

	if r.h.ctx.Err() != nil { // Put may have succeeded nevertheless
		return false
	}
	r.run(r.h.ctx, e, origin, nil) // run logs its error
	return true
}

// run runs the command once, and logs its output and why it failed. If the hook answers a
// request, reply receives the standard output; otherwise it is nil.
func (r *runner) run(ctx context.Context, e *api.Event, origin feed.Origin, reply *reply) error {
	ctx, cancel := context.WithTimeout(ctx, r.h.cfg.Timeout)
	defer cancel()

	out := &output{
		r:       r,
		event:   e.Event,
		ctx:     ctx,
		buffers: r.failing(),
		left:    outputBytes,
		slow:    rate.NewLimiter(floodBytes, floodBytes),
	}
	stdout := &stream{o: out, name: "stdout"}
	stderr := &stream{o: out, name: "stderr"}
	var w io.Writer = stdout
	if reply != nil {
		w = reply
	}

	begin := time.Now()
	f := r.execute(ctx, e, origin, reply != nil, w, stderr)
	stdout.flush()
	stderr.flush()
	r.ended(f, out, stderr.first)

	if f == nil {
		r.h.cfg.log().Debug("hook: done", "hook", r.name, logs.Quoted("event", e.Event), "took", time.Since(begin))
		return nil
	}
	if f.reason == exited && stderr.first != "" {
		return fmt.Errorf("%w: %s", f, stderr.first)
	}
	return f
}

// execute runs the command until it ends, and returns nil if it exits with 0.
func (r *runner) execute(ctx context.Context, e *api.Event, origin feed.Origin, asked bool, stdout, stderr io.Writer) *failure {
	in, err := json.Marshal(e)
	if err != nil {
		return &failure{notEncoded, "can't encode the event as JSON: " + err.Error()}
	}

	mark := r.h.cfg.Mark + strconv.FormatUint(r.h.runs.Add(1), 10)
	s := &process.Spec{
		Argv:   process.Shell(r.Command),
		Dir:    r.h.cfg.Dir,
		Env:    slices.Concat(r.h.environ, r.h.cfg.EnvNow(), eventEnv(e, asked), []string{mark}),
		Marks:  []string{mark},
		Stdin:  bytes.NewReader(append(in, '\n')),
		Stdout: stdout,
		Stderr: stderr,
		Grace:  r.h.cfg.Grace,
		Nets:   r.h.cfg.Nets,
	}

	end, _ := ctx.Deadline()
	limit := time.Until(end)

	// Record the position first, because the command may kill the agent.
	undo := r.h.positions.advance(r.id, origin)
	ex, err := process.Run(ctx, s)
	cause := context.Cause(ctx)
	if err != nil || ex.NotStarted {
		undo()
	}

	switch {
	case err != nil:
		return &failure{notStarted, err.Error()}
	case errors.Is(cause, errTooLarge): // the command may have exited before it was stopped
		return &failure{replied, errTooLarge.Error()}
	case ex.Stopped != 0 && (errors.Is(cause, context.Canceled) || errors.Is(cause, ErrClosed)):
		return &failure{"", "it was cancelled"}
	case ex.Stopped != 0:
		return &failure{timedOut, fmt.Sprintf("timed out after %s", limit.Round(time.Millisecond))}
	case ex.Signal != "":
		return &failure{exited, "killed by " + ex.Signal}
	case ex.Status != 0:
		return &failure{exited, fmt.Sprintf("exit status %d", ex.Status)}
	}
	return nil
}

// failing reports whether the last run failed, and a warning was logged.
func (r *runner) failing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.warned[notStarted] || r.warned[timedOut] || r.warned[exited] || r.warned[replied]
}

// ended updates the counters after a run, and logs any problem that hasn't been logged since the
// last success. f is nil if the run succeeded, and first is the first line of its standard error.
func (r *runner) ended(f *failure, out *output, first string) {
	event := logs.Quoted("event", out.event)
	warned := false
	if f != nil && f.reason != "" {
		r.h.failed.Add(1)
		if f.reason == timedOut {
			r.h.timedOut.Add(1)
		}
		warned = r.warn(f.reason, "the command failed (further failures aren't logged until it succeeds)",
			event, logs.Quoted("err", f.text), logs.Quoted("stderr", first))
	}

	out.end(warned || f == nil)
	r.h.dropped.Add(uint64(out.dropped))

	flood := out.dropped > 0 || out.lines > 0
	if f == nil {
		r.mu.Lock()
		r.warned = map[reason]bool{flooded: flood && r.warned[flooded]}
		r.mu.Unlock()
	}
	if flood {
		r.warn(flooded, "the command writes too much output to log (not reported again until it writes less)",
			event, "dropped_bytes", out.dropped, "dropped_lines", out.lines)
	}
}

// warn logs a warning, unless one was already logged for the same reason or the rate limit is
// exceeded. It reports whether it logged the warning.
func (r *runner) warn(why reason, text string, fields ...any) bool {
	r.mu.Lock()
	allowed := !r.warned[why] && r.warnings.Allow()
	r.warned[why] = r.warned[why] || allowed
	r.mu.Unlock()

	if allowed {
		r.h.cfg.log().With("hook", r.name).Warn("hook: "+text, fields...)
	}
	return allowed
}

// MaxReplyBytes is the maximum size of a hook's reply to a request.
const MaxReplyBytes = 1 << 20

var errTooLarge = fmt.Errorf("the reply is larger than %d bytes", MaxReplyBytes)

// Answer answers a request by running the first hook whose pattern matches. The bool is false if no
// pattern matches.
//
// The reply is the command's standard output. Valid JSON is sent as JSON, other output as a string
// without its final newline, and empty output as no data. If the command exits with an error, the
// returned error includes the first line of its standard error.
func (h *Hooks) Answer(ctx context.Context, e api.Event) (message.Data, bool, error) {
	r := h.answerer(e.Event)
	if r == nil {
		return message.Data{}, false, nil
	}

	h.mu.Lock()
	if h.ctx.Err() != nil {
		h.mu.Unlock()
		return message.Data{}, true, ErrClosed
	}
	h.wg.Add(1)
	h.mu.Unlock()
	defer h.wg.Done()

	if !wake.TryPut(h.requests, struct{}{}) {
		h.busy.Add(1)
		return message.Data{}, true, bus.ErrBusy
	}
	defer func() { <-h.requests }()

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(h.ctx, func() { cancel(ErrClosed) })()

	out := &reply{tooLarge: func() { cancel(errors.Join(errTooLarge, &tasks.StopError{Reason: tasks.StopKill})) }}
	if err := r.run(ctx, &e, feed.Origin{}, out); err != nil {
		return message.Data{}, true, fmt.Errorf("the hook failed: %w", err)
	}
	d, err := replyData(out.Bytes())
	return d, true, err
}

// replyData converts the output of a command into data.
func replyData(b []byte) (message.Data, error) {
	if len(bytes.TrimSpace(b)) > 0 && json.Valid(b) {
		return message.FromJSON(b)
	}

	text := strings.TrimSuffix(strings.TrimSuffix(string(b), "\n"), "\r")
	if text == "" {
		return message.Data{}, nil
	}

	quoted, err := json.Marshal(text)
	if err == nil && len(quoted) > MaxReplyBytes {
		err = fmt.Errorf("%w when encoded as JSON", errTooLarge)
	}
	if err != nil {
		return message.Data{}, err
	}
	return message.FromJSON(quoted)
}
