package follow

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
)

// WholePrinter buffers each task's output until the task ends, and then passes the output of its
// final attempt to the inner printer. With keep, tasks are printed in the sequence given by Order,
// starting at 0. If a position never gets a result, the tasks after it are printed by End.
type WholePrinter struct {
	inner Printer
	keep  bool
	tasks map[int]*wholeTask // unfinished tasks, by index
	ready map[int]*wholeTask // finished tasks that wait for their turn, by Order

	// Order returns a result's position in the output. The default is the task's index.
	Order func(*api.StreamEvent) int
	Next  int // with keep, the position to print next
}

// wholeTask is a task that is not printed yet.
type wholeTask struct {
	shown  bufferedAttempt
	left   []bufferedAttempt // earlier attempts, to which the events may switch back
	label  string
	result *api.StreamEvent // nil until the task has ended
}

// bufferedAttempt is the output of an attempt.
type bufferedAttempt struct {
	number   uint32
	spool    Spool
	overlaps [2]overlap // by StreamIndex
	cut      [2]int64   // how many bytes of each stream are missing from spool
}

func NewWholePrinter(inner Printer, keep bool) *WholePrinter {
	byIndex := func(e *api.StreamEvent) int { return e.Index }
	return &WholePrinter{inner: inner, keep: keep, tasks: map[int]*wholeTask{}, ready: map[int]*wholeTask{}, Order: byIndex}
}

func (p *WholePrinter) Event(label string, e *api.StreamEvent) {
	t := lists.Entry(p.tasks, e.Index)
	switch e.Type {
	case api.StreamOutput:
		if e.Attempt != t.shown.number { // no StreamAgain event follows an attempt without output
			t.turnTo(e.Attempt, true)
		}
		t.shown.add(e)
	case api.StreamAgain:
		t.turnTo(e.Attempt, !e.Failed)
	case api.StreamResult:
		t.dropLeft()
		t.label = label
		t.result = e
		delete(p.tasks, e.Index)
		if !p.keep {
			p.print(t)
			return
		}

		p.ready[p.Order(e)] = t
		for p.ready[p.Next] != nil {
			p.print(p.ready[p.Next])
			delete(p.ready, p.Next)
			p.Next++
		}
	}
}

// print gives a task that has ended to the inner printer.
func (p *WholePrinter) print(t *wholeTask) {
	t.shown.printTo(p.inner, t.label, t.result)
	t.shown.spool.Close()
}

// Preview sends a finished task's buffered output and result to another printer, without consuming
// them. Call it before passing the result to Event.
func (p *WholePrinter) Preview(to Printer, label string, result *api.StreamEvent) {
	lists.Entry(p.tasks, result.Index).shown.printTo(to, label, result)
}

func (a *bufferedAttempt) printTo(p Printer, label string, result *api.StreamEvent) {
	e := *result
	e.Type = api.StreamOutput
	unsaidCuts := a.cut

	a.spool.replay(func(stream string, data []byte) {
		cut := &unsaidCuts[StreamIndex(stream)]
		e.Stream = stream
		e.DataBase64 = data
		e.CutBytes = *cut
		p.Event(label, &e)
		*cut = 0
	})
	p.Event(label, result)
}

// End prints the ended tasks that were waiting for an earlier task.
func (p *WholePrinter) End() {
	for _, order := range slices.Sorted(maps.Keys(p.ready)) {
		p.print(p.ready[order])
	}
	clear(p.ready)

	for _, t := range p.tasks {
		t.shown.spool.Close()
		t.dropLeft()
	}
	p.inner.End()
}

// turnTo switches t to the given attempt, whose output will be received from its beginning. If
// mayReturn is set, the current attempt may still be running, so its output is kept.
func (t *wholeTask) turnTo(attempt uint32, mayReturn bool) {
	present := t.shown
	t.shown = bufferedAttempt{number: attempt}

	if i := slices.IndexFunc(t.left, func(a bufferedAttempt) bool { return a.number == attempt }); i >= 0 {
		t.shown = t.left[i]
		t.left = slices.Delete(t.left, i, i+1)
		for i := range t.shown.overlaps {
			t.shown.overlaps[i].rewind()
		}
	}

	if mayReturn && present.number != attempt && present.spool.Count > 0 {
		t.left = append(t.left, present)
	} else {
		present.spool.Close()
	}

	if len(t.left) > maxLeft {
		t.left[0].spool.Close()
		t.left = slices.Delete(t.left, 0, 1)
	}
}

// dropLeft discards the buffered output of all attempts except the current one.
func (t *wholeTask) dropLeft() {
	for i := range t.left {
		t.left[i].spool.Close()
	}
	t.left = nil
}

// add appends the output in e, skipping any bytes that were received before.
func (a *bufferedAttempt) add(e *api.StreamEvent) {
	i := StreamIndex(e.Stream)
	fresh := a.overlaps[i].trim(e)

	a.cut[i] += fresh.CutBytes
	if len(fresh.DataBase64) > 0 {
		a.spool.Add(e.Stream, fresh.DataBase64)
	}
}
