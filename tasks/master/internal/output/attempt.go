// Package output stores what an attempt writes to standard output and standard error.
//
// An Attempt keeps the first and the last part of each stream for the result (headtail.go), and the order in which the
// streams were written (order.go). For followers it also keeps every byte until all of them have read it.
// A Transcript has all bytes, for readers that come late or must not delay the attempt.
//
// The package does no I/O and has no locks. The caller serializes all calls.
package output

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// Attempt is the output of one attempt: head and tail of each stream for the result,
// and every byte that a follower has not read yet. Offsets count the bytes of both streams
// together, in the order of their arrival.
type Attempt struct {
	N          uint32
	Transcript *Transcript // may be nil
	Window     Window

	streams  [3]headTail // by wire.Stream
	order    order
	result   *tasks.Result // instead of streams and order, once the task has ended
	Received uint64        // bytes that arrived
	Read     uint64        // how many of them all followers have read
	Credited uint64        // how many of them no longer count against the worker's window
	chunks   []Chunk       // the bytes from the offset read on
	unstored uint64        // the end of the last bytes that are in no chunk
	gaps     [3]int64      // by wire.Stream: the bytes that the worker has dropped since the last ones that arrived

	bookmark    []Chunk // the backlog at the call of Bookmark
	bookmarkEnd uint64  // the offset at that call
}

// Chunk is a part of a stream.
type Chunk struct {
	Offset uint64
	Stream wire.Stream
	Data   []byte
	Cut    int64 // missing bytes, which precede Data, or lie between the head and the tail of a stream
}

// Of returns the output in the result of an ended task, or nil if there is none.
func Of(r *tasks.Result) *Attempt {
	n := uint64(len(r.Stdout) + len(r.Stderr))
	if n == 0 {
		return nil
	}
	return &Attempt{Received: n, Read: n, result: r}
}

// Store copies the stored output to a result.
func (o *Attempt) Store(r *tasks.Result) {
	if done := o.result; done != nil { // see Finish
		r.Order = done.Order
		r.Stdout, r.StdoutCut = done.Stdout, done.StdoutCut
		r.Stderr, r.StderrCut = done.Stderr, done.StderrCut
		return
	}

	r.Order = o.order.encode(&o.streams)
	r.Stdout, r.StdoutCut = o.streams[wire.Stdout].bytes()
	r.Stderr, r.StderrCut = o.streams[wire.Stderr].bytes()
}

// IsAbridged reports whether head and tail lack bytes. It is called before Finish.
func (o *Attempt) IsAbridged() bool { return o.streams[wire.Stdout].cut+o.streams[wire.Stderr].cut > 0 }

// Backlog returns the stored output in the order in which it was written.
func (o *Attempt) Backlog() []Chunk {
	var r tasks.Result
	o.Store(&r)
	return BacklogOf(&r)
}

// Add appends bytes that arrived. They are also stored as a chunk if followed is set.
func (o *Attempt) Add(s wire.Stream, b []byte, followed bool) {
	if s != wire.Stdout && s != wire.Stderr {
		return
	}

	o.streams[s].add(b)
	o.order.add(s, b)
	if o.Transcript != nil {
		o.Transcript.add(s, o.gaps[s], b)
	}
	if followed {
		o.chunks = append(o.chunks, Chunk{Offset: o.Received, Stream: s, Data: append([]byte(nil), b...), Cut: o.gaps[s]})
	}
	o.gaps[s] = 0
	o.Received += uint64(len(b))
	if !followed {
		o.unstored = o.Received
	}
}

// Bookmark is called when followers leave o for the output of another attempt, and may return.
func (o *Attempt) Bookmark() {
	o.bookmark = o.Backlog()
	o.bookmarkEnd = o.Received
}

// MarkShown says that the present followers have got the bytes so far in another way. Rewind leaves them out.
func (o *Attempt) MarkShown() {
	o.bookmark = nil
	o.bookmarkEnd = o.Received
}

// Rewind returns the output for a follower that begins to read o: a backlog, and the offset from which After has the
// rest. If the follower has read o before, the backlog only lacks bytes that it has had. loaded is the result of the
// task if its output is on disk, and otherwise nil.
func (o *Attempt) Rewind(loaded *tasks.Result) (backlog []Chunk, offset uint64) {
	switch {
	case max(o.Read, o.unstored) <= o.bookmarkEnd:
		return o.bookmark, o.bookmarkEnd
	case loaded != nil:
		return BacklogOf(loaded), o.Received
	}
	return o.Backlog(), o.Received
}

// SkipTo is called after a restart of this node, which has lost the output before offset. The lost
// bytes count as cut from standard output, because their stream is unknown.
func (o *Attempt) SkipTo(offset uint64) {
	if offset <= o.Received {
		return
	}

	o.gaps[wire.Stdout] += int64(offset - o.Received)
	o.streams[wire.Stdout].skip(offset - o.Received)
	o.order.last[newer][stdout] += offset - o.Received
	o.Received = offset
	o.Read = offset
	o.Credited = offset
}

// After returns the chunk with the byte at an offset, without the bytes before it. The data of the
// chunk is nil if there is no such byte.
func (o *Attempt) After(offset uint64) Chunk {
	for _, c := range o.chunks {
		if offset < c.End() {
			if offset > c.Offset {
				c.Data = c.Data[offset-c.Offset:]
				c.Offset = offset
				c.Cut = 0
			}
			return c
		}
	}
	return Chunk{}
}

// MarkRead drops the chunks before an offset, which all followers have read.
func (o *Attempt) MarkRead(offset uint64) {
	o.Read = max(o.Read, offset)

	i := 0
	for i < len(o.chunks) && o.chunks[i].End() <= o.Read {
		o.chunks[i] = Chunk{}
		i++
	}
	o.chunks = o.chunks[i:]
}

// Finish copies the stored output to the result of the task, and frees the buffers.
func (o *Attempt) Finish(r *tasks.Result) {
	o.Store(r)
	o.result = r
	o.streams = [3]headTail{}
	o.order = order{}
}

// Unload drops the reference to the result, whose output is now only on disk.
func (o *Attempt) Unload() { o.result = nil }

// End returns the offset behind the last byte of the chunk.
func (c Chunk) End() uint64 { return c.Offset + uint64(len(c.Data)) }
