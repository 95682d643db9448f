package jobstream

import (
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Repeats filters out the events that a reopened stream sends again. Pass each event to Push, and
// take the new ones from Pop. The zero value is ready to use.
type Repeats struct {
	// Output is set if the streams include task output. Live is set if the current stream has
	// delivered the output ever since the job was submitted.
	Output, Live bool

	// Forgets is set if the caller drops the events of ended tasks itself. Repeats then doesn't
	// remember those tasks, so a batch can be endless.
	Forgets bool

	open  map[seenKey]*seenTask
	ended map[seenKey]tasks.ID // for each ended task, the Retry field of its result
	fresh []api.StreamEvent
}

// seenTask records what the caller has already received for an unfinished task.
type seenTask struct {
	id      tasks.ID
	retry   tasks.ID
	attempt uint32
	started bool
	had     [2]int64 // bytes of stdout and stderr passed on for this attempt, including cut bytes
	arrived [2]int64 // the same counts for what has been received since the last Rewind
}

// Rewind must be called when the stream starts again from its first event.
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

// Push queues the part of e that hasn't been seen before, if any, for Pop.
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

// taskOf returns the record for the attempt that e belongs to, and starts a new record for a new
// attempt.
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

	if isSameTask && t.had != [2]int64{} && e.Type != api.StreamAgain { // the StreamAgain event was missed while the stream was broken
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

	if r.Output && !r.Live && t.arrived == [2]int64{} { // the stream had no output, so take it, or the count of cut bytes, from the result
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

// seenKey identifies a task by its ID and index, because indexes may repeat in a batch. With
// Repeats.Forgets, only the index is used: such a client tracks tasks by index, and may resend a
// task, which then gets a new ID.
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

// KeptOutput converts the output stored in a result event into two output events, for stdout and
// stderr.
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
