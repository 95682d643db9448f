package follow

import (
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/tasks"
)

// repeatFilter precedes a printer that prints output as it arrives. After the loss or the move of an attempt, it leaves
// out the bytes that the next attempt repeats.
//
// It compares standard output and standard error separately, and buffers the new bytes of a stream until they have
// reached the end of the printed ones. If they differ, it warns, and prints the new stream from its beginning.
type repeatFilter struct {
	inner  Printer
	s      *Streams
	format Format
	tasks  map[int]*printedTask // by index; tasks that have not ended
	newest newestAttempts
}

// printedTask is what the user has seen of a task.
type printedTask struct {
	attempt uint32           // of the last output, or the one that the last event "again" has named
	streams [2]printedStream // by StreamIndex
}

// printedStream is what the user has seen of one stream of a task.
type printedStream struct {
	printed     fingerprint
	overlap     overlap     // of the present attempt
	repeat      *comparison // with printed; nil: new bytes are printed at once
	buffered    Spool       // the bytes that have arrived for repeat
	bufferedCut int64       // the bytes that are missing in buffered
	left        []leftStream
}

// leftStream says how far an attempt had come when the events turned to another one. It applies as long as the printed
// stream only grows.
type leftStream struct {
	attempt  uint32
	overlap  overlap
	compared prefix
}

// NewRepeatFilter returns a printer that gives each byte to inner only once, if a task starts again after a loss or a
// move and repeats its output. It uses Advice and Continues of the format.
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
		p.forget(e.Index)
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

// expectRepeat begins to compare the output of a new attempt with the printed one.
func (p *repeatFilter) expectRepeat(label string, e *api.StreamEvent) {
	if p.continues(e) {
		p.noteCheckpoint(label, e)
	} else {
		p.s.Note("%s", p.newest.turnText(label, e))
	}

	lists.Entry(p.tasks, e.Index).turnTo(e.Attempt)
}

// continues reports whether the attempt of an event carries on the work of the one before. An older attempt that returns does not.
func (p *repeatFilter) continues(e *api.StreamEvent) bool {
	return p.format.Continues && e.Attempt >= p.newest[e.Index]
}

func (p *repeatFilter) noteCheckpoint(label string, e *api.StreamEvent) {
	p.s.Note("%s, from its last checkpoint if one was saved", p.newest.turnText(label, e))
}

// turnTo prepares t for the output of an attempt from its beginning.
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

// leave remembers how far the present attempt has come.
func (s *printedStream) leave(attempt uint32) {
	left := leftStream{attempt: attempt, overlap: s.overlap, compared: s.printed.prefix}
	if s.repeat != nil {
		left.compared = s.repeat.prefix
	}

	if left.compared.size > 0 {
		s.left = append(s.left[max(0, len(s.left)+1-maxLeft):], left)
	}
}

// enter begins the comparison for an attempt, or continues it if the attempt was left before.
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

// output prints the bytes of an event that are new.
func (p *repeatFilter) output(label string, e *api.StreamEvent) {
	t := lists.Entry(p.tasks, e.Index)
	if e.Attempt != t.attempt { // no event "again" follows an attempt without output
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
		if stream.buffered.full { // it would grow in memory
			p.printAgain(label, stream, e, "the temporary directory has no space to compare the outputs")
		}
	}
}

// settle handles the streams that are shorter than the printed ones when an attempt has ended by itself.
func (p *repeatFilter) settle(label string, end *api.StreamEvent) {
	t := p.tasks[end.Index]
	if t == nil {
		return
	}

	for i, name := range streamNames {
		stream := &t.streams[i]
		isSilentStderr := name == Stderr && stream.buffered.Count == 0 // a stopped attempt often complains there
		if stream.repeat == nil || isSilentStderr {
			continue
		}

		e := api.StreamEvent{Type: api.StreamOutput, Index: end.Index, Worker: end.Worker, Attempt: t.attempt, Stream: name}
		p.printAgain(label, stream, &e, "its new output is different")
	}
}

// printAgain warns that the printed bytes of a stream do not count, and prints the buffered ones. like is an event of this
// stream.
func (p *repeatFilter) printAgain(label string, stream *printedStream, like *api.StreamEvent, why string) {
	if p.format.Advice != "" {
		why += "; hint: " + p.format.Advice
	}
	if !p.continues(like) {
		prefix := turnPrefix(label, like)
		if p.format.Several { // only the label says which task is meant
			prefix = label + ": "
		}
		p.s.Advise(message.Warning, "%signore the task's earlier output on %s, because %s", prefix, streamNames[StreamIndex(like.Stream)], why)
	}
	p.inner.Event(label, &api.StreamEvent{Type: api.StreamAgain, Index: like.Index, Stream: like.Stream})

	stream.printed = fingerprint{}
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

// print gives output to the inner printer.
func (p *repeatFilter) print(label string, stream *printedStream, e *api.StreamEvent) {
	stream.printed.add(e.DataBase64)
	p.inner.Event(label, e)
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

// againNotes precedes a printer without a repeatFilter, and says when a task starts again.
type againNotes struct {
	Printer
	s       *Streams
	buffers bool // the printer prints only the attempt that counts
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
