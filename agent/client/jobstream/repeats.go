package jobstream

import (
	"slices"

	api "github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Repeats drops the events that a stream has again after it was opened anew. The zero value has seen none.
type Repeats struct {
	// Output says that the streams have output. Live says that the present one has had it from the submission on.
	Output, Live bool

	// Forgets says that the caller drops the events of ended tasks itself, so that a list may be endless.
	Forgets bool

	open  map[seenKey]*seenTask
	ended map[seenKey]tasks.ID // the Retry of the result
	fresh []api.StreamEvent
}

// seenTask is what the caller has had of an open task.
type seenTask struct {
	id      tasks.ID
	retry   tasks.ID
	attempt uint32
	started bool
	had     [2]int64 // bytes of the attempt's standard output and standard error, with the missing ones
	arrived [2]int64 // those that came since the last Rewind
}

// Rewind is called when the events begin again.
func (r *Repeats) Rewind() {
	r.Live = false
	for _, t := range r.open {
		t.arrived = [2]int64{}
	}
}

// Pop returns the next new event, if Push has found one.
func (r *Repeats) Pop() (e api.StreamEvent, ok bool) {
	if len(r.fresh) == 0 {
		return e, false
	}

	e = r.fresh[0]
	r.fresh = slices.Delete(r.fresh, 0, 1)
	return e, true
}

// Push keeps the part of an event that is new.
func (r *Repeats) Push(e *api.StreamEvent) {
	if e.Type == api.StreamNotice || e.Type == api.StreamError {
		r.fresh = append(r.fresh, *e)
		return
	}
	if retry, hasEnded := r.ended[r.keyOf(e)]; hasEnded && retry == e.Retry {
		return
	}

	t := r.taskOf(e)
	switch {
	case e.Type == api.StreamOutput:
		r.pushOutput(t, *e)
	case e.Type == api.StreamResult:
		r.pushResult(t, e)
	case e.Type == api.StreamStarted && t.started && !r.Live:
	default:
		t.started = t.started || e.Type == api.StreamStarted
		r.fresh = append(r.fresh, *e)
	}
}

// taskOf returns the state of the attempt of an event.
func (r *Repeats) taskOf(e *api.StreamEvent) *seenTask {
	if r.open == nil {
		r.open = map[seenKey]*seenTask{}
	}

	t := r.open[r.keyOf(e)]
	isSameTask := t != nil && t.retry == e.Retry
	if isSameTask && t.id == e.Task && (r.Live || t.attempt == e.Attempt) && e.Type != api.StreamAgain {
		t.attempt = e.Attempt
		return t
	}

	if isSameTask && t.had != [2]int64{} && e.Type != api.StreamAgain { // the stream was broken when that event came
		r.fresh = append(r.fresh, api.StreamEvent{
			Type:     api.StreamAgain,
			Task:     e.Task,
			Retry:    e.Retry,
			Index:    e.Index,
			Worker:   e.Worker,
			WorkerID: e.WorkerID,
			Attempt:  e.Attempt,
		})
	}

	r.open[r.keyOf(e)] = &seenTask{id: e.Task, retry: e.Retry, attempt: e.Attempt}
	return r.open[r.keyOf(e)]
}

func (r *Repeats) pushOutput(t *seenTask, e api.StreamEvent) {
	i := 0
	if e.Stream == "stderr" {
		i = 1
	}

	t.arrived[i] += e.CutBytes + int64(len(e.DataBase64))
	fresh := t.arrived[i] - t.had[i]
	if fresh <= 0 {
		return
	}
	t.had[i] = t.arrived[i]

	kept := min(fresh, int64(len(e.DataBase64)))
	e.DataBase64 = e.DataBase64[int64(len(e.DataBase64))-kept:]
	e.CutBytes = fresh - kept
	r.fresh = append(r.fresh, e)
}

func (r *Repeats) pushResult(t *seenTask, e *api.StreamEvent) {
	if e.Result == nil { // it is not about a task
		return
	}

	if r.Output && !r.Live && t.arrived == [2]int64{} { // only the result has the output, or says that it is missing
		for _, o := range KeptOutput(e) {
			r.pushOutput(t, o)
		}
	}
	r.fresh = append(r.fresh, *e)

	delete(r.open, r.keyOf(e))
	if r.Forgets {
		return
	}
	if r.ended == nil {
		r.ended = map[seenKey]tasks.ID{}
	}
	r.ended[r.keyOf(e)] = e.Retry
}

// seenKey identifies a task. Indexes may repeat in a batch, unless its client forgets tasks by them. Such a client may
// send a task again, which then gets another id.
type seenKey struct {
	task  tasks.ID
	index int
}

func (r *Repeats) keyOf(e *api.StreamEvent) seenKey {
	if r.Forgets {
		return seenKey{index: e.Index}
	}
	return seenKey{e.Task, e.Index}
}

// KeptOutput returns the output that the result of a task has, as an event for each stream.
func KeptOutput(e *api.StreamEvent) []api.StreamEvent {
	t, out := e.Result, *e
	out.Type = api.StreamOutput
	out.Result = nil
	err := out

	out.Stream = "stdout"
	out.DataBase64 = t.StdoutBase64
	out.CutBytes = t.StdoutCutBytes

	err.Stream = "stderr"
	err.DataBase64 = t.StderrBase64
	err.CutBytes = t.StderrCutBytes

	if t.Stdout != nil {
		out.DataBase64 = []byte(*t.Stdout)
	}
	if t.Stderr != nil {
		err.DataBase64 = []byte(*t.Stderr)
	}
	return []api.StreamEvent{out, err}
}
