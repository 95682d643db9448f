package follow

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
)

// WholePrinter buffers the output of a task until the task ends, and then gives the output
// of the attempt that counts to the inner printer. With keep, tasks are printed in their Order, which
// begins at 0. Those behind a gap are printed at the end.
type WholePrinter struct {
	inner Printer
	keep  bool
	tasks map[int]*wholeTask // by index: those that have not ended
	ready map[int]*wholeTask // by order: those that wait for their turn

	// Order returns the place of a result. Default: its index.
	Order func(*api.StreamEvent) int
	Next  int // with keep: the place that is printed next
}

// wholeTask is a task that is not printed yet.
type wholeTask struct {
	shown  bufferedAttempt
	left   []bufferedAttempt // earlier ones, which may return
	label  string
	result *api.StreamEvent // nil: the task has not ended
}

// bufferedAttempt is the output of an attempt.
type bufferedAttempt struct {
	number   uint32
	spool    Spool
	overlaps [2]overlap // by StreamIndex
	cut      [2]int64   // the bytes that are missing in spool
}

func NewWholePrinter(inner Printer, keep bool) *WholePrinter {
	byIndex := func(e *api.StreamEvent) int { return e.Index }
	return &WholePrinter{inner: inner, keep: keep, tasks: map[int]*wholeTask{}, ready: map[int]*wholeTask{}, Order: byIndex}
}

func (p *WholePrinter) Event(label string, e *api.StreamEvent) {
	t := lists.Entry(p.tasks, e.Index)
	switch e.Type {
	case api.StreamOutput:
		if e.Attempt != t.shown.number { // no event "again" follows an attempt without output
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

// Preview gives another printer what the inner one will get for a result. It precedes Event for that result.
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

// turnTo prepares t for the output of an attempt from its beginning. mayReturn says that the present one may still be open.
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

// dropLeft drops the output of the attempts that are not shown.
func (t *wholeTask) dropLeft() {
	for i := range t.left {
		t.left[i].spool.Close()
	}
	t.left = nil
}

// add appends the bytes of an event that a does not have.
func (a *bufferedAttempt) add(e *api.StreamEvent) {
	i := StreamIndex(e.Stream)
	fresh := a.overlaps[i].trim(e)

	a.cut[i] += fresh.CutBytes
	if len(fresh.DataBase64) > 0 {
		a.spool.Add(e.Stream, fresh.DataBase64)
	}
}
