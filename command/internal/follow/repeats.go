package follow

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// repeatFilter wraps a printer that prints output as it is received. When a task restarts because
// its attempt was lost or moved, the filter suppresses the output that the new attempt repeats.
//
// It compares standard output and standard error separately. The new attempt's bytes are buffered
// until they catch up with what was already printed. If they differ, it takes the printed bytes back or warns, and prints the new stream from its beginning.
type repeatFilter struct {
	inner  Printer
	s      *Streams
	format Format
	tasks  map[int]*printedTask // by index; tasks that have not ended
	newest newestAttempts
}

// printedTask tracks the output of a task that has been printed so far.
type printedTask struct {
	attempt uint32           // the attempt of the latest output or StreamAgain event
	streams [2]printedStream // by StreamIndex
}

// printedStream tracks what has been printed of a task's standard output or standard error.
type printedStream struct {
	printed     fingerprint
	hasLine     bool        // printed contains a newline
	overlap     overlap     // for the current attempt
	repeat      *comparison // compares new bytes with printed; if nil, they are printed at once
	buffered    Spool       // the bytes held back during that comparison
	bufferedCut int64       // how many bytes are missing from buffered
	left        []leftStream
}

// leftStream records how far an attempt's output had got when the events switched to another
// attempt. It is valid only until the printed stream is started over.
type leftStream struct {
	attempt  uint32
	overlap  overlap
	compared prefix
}

// NewRepeatFilter returns a printer that passes output on to inner, but skips what a task repeats
// when it restarts after being lost or moved. It uses the Advice, Continues, IsExact and Several fields of f.
func NewRepeatFilter(inner Printer, s *Streams, f Format) Printer {
	return &repeatFilter{inner: inner, s: s, format: f, tasks: map[int]*printedTask{}, newest: newestAttempts{}}
}

func (p *repeatFilter) Event(label string, e *api.StreamEvent) {
	switch {
	case e.Type == api.StreamOutput:
		p.output(label, e)
	case e.Type == api.StreamAgain && p.continues(e) && e.Failed: // after a time limit, the output is carried over
		p.settle(label, e)
		p.expectRepeat(label, e)
	case e.Type == api.StreamAgain && !e.Failed:
		p.expectRepeat(label, e)
	case e.Type == api.StreamAgain:
		p.settle(label, e)
		p.keepPrinted(e.Index)
		p.s.noteTurn(p.newest.turnText(label, e))
		p.inner.Event(label, e)
	case e.Type == api.StreamResult:
		if wasCutShort := e.Result.State == tasks.StateCancelled || e.Result.State == tasks.StateLost; !wasCutShort {
			p.settle(label, e)
		}
		p.forget(e.Index)
		p.inner.Event(label, e)
	default:
		p.inner.Event(label, e)
	}

	p.newest.record(e)
}

func (p *repeatFilter) End() {
	for index := range p.tasks {
		p.forget(index)
	}
	p.inner.End()
}

// expectRepeat announces a new attempt, and starts comparing its output with what has been printed.
func (p *repeatFilter) expectRepeat(label string, e *api.StreamEvent) {
	if p.continues(e) {
		p.noteCheckpoint(label, e)
	} else {
		p.s.Note("%s", p.newest.turnText(label, e))
	}

	lists.Entry(p.tasks, e.Index).turnTo(e.Attempt)
}

// continues reports whether e's attempt resumes from the previous attempt's checkpoint. That isn't
// the case when the events switch back to an older attempt.
func (p *repeatFilter) continues(e *api.StreamEvent) bool {
	return p.format.Continues && e.Attempt >= p.newest[e.Index]
}

func (p *repeatFilter) noteCheckpoint(label string, e *api.StreamEvent) {
	p.s.Note("%s, from its last checkpoint if one was saved", p.newest.turnText(label, e))
}

// turnTo switches t to the given attempt, whose output will be received from its beginning.
func (t *printedTask) turnTo(attempt uint32) {
	for i := range t.streams {
		stream := &t.streams[i]
		if attempt != t.attempt {
			stream.leave(t.attempt)
		}
		stream.enter(attempt)
	}
	t.attempt = attempt
}

// leave records how far the current attempt has got, in case the events switch back to it.
func (s *printedStream) leave(attempt uint32) {
	left := leftStream{attempt: attempt, overlap: s.overlap, compared: s.printed.prefix}
	if s.repeat != nil {
		left.compared = s.repeat.prefix
	}

	if left.compared.size > 0 {
		s.left = append(s.left[max(0, len(s.left)+1-maxLeft):], left)
	}
}

// enter starts comparing an attempt's output with the printed output. If the attempt was seen
// before, it resumes the comparison where leave recorded it.
func (s *printedStream) enter(attempt uint32) {
	s.stopComparing()
	s.overlap = overlap{}

	i := slices.IndexFunc(s.left, func(left leftStream) bool { return left.attempt == attempt })
	switch {
	case i >= 0:
		s.overlap = s.left[i].overlap
		s.overlap.rewind()
		s.repeat = s.printed.compareAfter(s.left[i].compared)
		s.left = slices.Delete(s.left, i, i+1)
	case s.printed.size > 0:
		s.repeat = s.printed.compare()
	}
}

// output prints the part of an output event that hasn't been printed before.
func (p *repeatFilter) output(label string, e *api.StreamEvent) {
	t := lists.Entry(p.tasks, e.Index)
	if e.Attempt != t.attempt { // no StreamAgain event follows an attempt without output
		t.turnTo(e.Attempt)
	}

	stream := &t.streams[StreamIndex(e.Stream)]
	fresh := stream.overlap.trim(e)
	if stream.repeat == nil {
		p.print(label, stream, &fresh)
		return
	}

	rest, same := stream.repeat.add(fresh.DataBase64)
	switch {
	case fresh.CutBytes > 0:
		p.printAgain(label, stream, e, "part of its new output was lost")
		p.print(label, stream, e)
	case !same:
		p.printAgain(label, stream, e, "its new output is different")
		p.print(label, stream, e)
	case stream.repeat.complete():
		stream.stopComparing()
		fresh.DataBase64 = rest
		p.print(label, stream, &fresh)
	default:
		stream.buffered.Add(e.Stream, e.DataBase64)
		stream.bufferedCut += e.CutBytes
		if stream.buffered.full { // otherwise the buffer would grow in memory
			p.printAgain(label, stream, e, "the temporary directory has no space to compare the outputs")
		}
	}
}

// settle is called when an attempt has ended on its own. If the attempt's output is shorter than
// what was printed, it differs, so settle warns and prints it again.
func (p *repeatFilter) settle(label string, end *api.StreamEvent) {
	t := p.tasks[end.Index]
	if t == nil {
		return
	}

	for i, name := range streamNames {
		stream := &t.streams[i]
		isSilentStderr := name == Stderr && stream.buffered.Count == 0 // a stopped attempt often prints errors that the next won't repeat
		if stream.repeat == nil || isSilentStderr {
			continue
		}

		e := api.StreamEvent{Type: api.StreamOutput, Index: end.Index, Worker: end.Worker, Attempt: t.attempt, Stream: name}
		p.printAgain(label, stream, &e, "its new output is different")
	}
}

// printAgain withdraws what was printed of a stream, and prints the new attempt's
// buffered bytes. like is any event of that stream, and serves as a template.
func (p *repeatFilter) printAgain(label string, stream *printedStream, like *api.StreamEvent, why string) {
	if !p.continues(like) {
		p.withdraw(label, stream, like, why)
	}
	p.inner.Event(label, &api.StreamEvent{Type: api.StreamAgain, Index: like.Index, Stream: like.Stream})

	stream.printed = fingerprint{}
	stream.hasLine = false
	stream.overlap.had = 0
	stream.left = nil

	e := *like
	e.CutBytes = stream.bufferedCut
	stream.buffered.replay(func(_ string, data []byte) {
		e.DataBase64 = data
		p.print(label, stream, &e)
		e.CutBytes = 0
	})
	stream.stopComparing()
}

// withdraw takes back what was printed of a stream, or else tells the user to ignore it.
func (p *repeatFilter) withdraw(label string, stream *printedStream, like *api.StreamEvent, why string) {
	mustBeExact := p.format.IsExact && like.Stream == Stdout && p.s.stdout.kind != forPeople
	if mustBeExact && p.format.isRaw && p.s.takeBack(stream.printed.size) {
		return
	}

	advice := render.Prefixed("; hint: ", p.format.Advice)
	if wasWritten := p.format.isRaw || stream.hasLine; mustBeExact && wasWritten {
		p.s.mixedOutput = fmt.Errorf("%w%s", ErrMixedOutput, advice)
		advice = ""
	}

	prefix := turnPrefix(label, like)
	if p.format.Several { // only the label says which task is meant
		prefix = label + ": "
	}
	p.s.Warn("%signore the task's earlier output on %s, because %s%s", prefix, streamNames[StreamIndex(like.Stream)], why, advice)
}

// print gives output to the inner printer.
func (p *repeatFilter) print(label string, stream *printedStream, e *api.StreamEvent) {
	stream.printed.add(e.DataBase64)
	stream.hasLine = stream.hasLine || bytes.IndexByte(e.DataBase64, '\n') >= 0
	p.inner.Event(label, e)
}

// keepPrinted leaves the output of a failed attempt in place, whatever happens to later attempts.
func (p *repeatFilter) keepPrinted(index int) {
	if t := p.tasks[index]; t != nil {
		p.s.stdout.keptBytes += t.streams[StreamIndex(Stdout)].printed.size
	}
	p.forget(index)
}

// forget drops what is known about the output of a task.
func (p *repeatFilter) forget(index int) {
	if t := p.tasks[index]; t != nil {
		for i := range t.streams {
			t.streams[i].stopComparing()
		}
	}
	delete(p.tasks, index)
}

func (s *printedStream) stopComparing() {
	s.repeat = nil
	s.buffered.Close()
	s.bufferedCut = 0
}

// againNotes wraps a printer that has no repeatFilter, and tells the user when a task restarts.
type againNotes struct {
	Printer
	s       *Streams
	buffers bool // the printer prints only a task's final attempt
	newest  newestAttempts
}

func (p againNotes) Event(label string, e *api.StreamEvent) {
	switch {
	case e.Type != api.StreamAgain:
	case p.buffers:
		p.s.Note("%s", p.newest.turnText(label, e))
	default:
		p.s.noteTurn(p.newest.turnText(label, e))
	}

	p.newest.record(e)
	p.Printer.Event(label, e)
}
