// Package output stores what an attempt writes to standard output and standard error.
//
// An Attempt keeps the first and the last part of each stream for the result (headtail.go), and the
// order in which the streams were written (order.go). For followers, which are clients that read
// the output live, it also keeps every byte until all of them have read it. A Transcript contains
// the complete output, for readers that come late or must not delay the attempt.
//
// The package does no I/O and has no locks. The caller must serialize all calls.
package output

import (
	"bytes"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// Attempt stores the output of one attempt: the head and tail of each stream for the result, and
// every byte that a follower hasn't read yet. Offsets count the bytes of both streams together, in
// the order in which they were received.
type Attempt struct {
	N          uint32
	Transcript *Transcript // may be nil
	Window     Window

	streams  [3]headTail // by wire.Stream
	order    order
	result   *tasks.Result // replaces streams and order once the task has ended
	Received uint64        // bytes received from the worker
	Read     uint64        // bytes that all followers have read
	Credited uint64        // bytes that no longer count against the worker's window
	chunks   []Chunk       // the output from offset Read onwards
	spare    []byte        // empty; its capacity is the unused memory behind the last chunk
	unstored uint64        // the offset just after the last bytes that weren't stored in chunks
	gaps     [3]int64      // by wire.Stream: bytes that the worker dropped after the last ones received

	bookmark    []Chunk // the backlog when Bookmark was called
	bookmarkEnd uint64  // the offset when Bookmark was called
}

// chunkBufferBytes is the size of the buffers in which addChunk joins output.
const chunkBufferBytes = 256 << 10

// Chunk is a part of a stream.
type Chunk struct {
	Offset uint64
	Stream wire.Stream
	Data   []byte
	Cut    int64 // bytes missing before Data, or between the head and the tail of a stream
}

// Of returns an Attempt with the output stored in an ended task's result, or nil if the result has
// no output.
func Of(r *tasks.Result) *Attempt {
	n := uint64(len(r.Stdout) + len(r.Stderr))
	if n == 0 {
		return nil
	}
	return &Attempt{Received: n, Read: n, result: r}
}

// Store copies the stored output to a result.
func (o *Attempt) Store(r *tasks.Result) {
	if done := o.result; done != nil { // Finish has already moved the output there
		r.Order = done.Order
		r.Stdout, r.StdoutCut = done.Stdout, done.StdoutCut
		r.Stderr, r.StderrCut = done.Stderr, done.StderrCut
		return
	}

	r.Order = o.order.encode(&o.streams)
	r.Stdout, r.StdoutCut = o.streams[wire.Stdout].bytes()
	r.Stderr, r.StderrCut = o.streams[wire.Stderr].bytes()
}

// IsAbridged reports whether any output is missing between the head and the tail of a stream. It
// must be called before Finish.
func (o *Attempt) IsAbridged() bool { return o.streams[wire.Stdout].cut+o.streams[wire.Stderr].cut > 0 }

// Backlog returns the stored output in the order in which it was written.
func (o *Attempt) Backlog() []Chunk {
	var r tasks.Result
	o.Store(&r)
	return BacklogOf(&r)
}

// Add appends bytes received from the worker to stream s. If followed is true, they are also kept
// as a chunk for the followers to read.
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
		o.addChunk(Chunk{Offset: o.Received, Stream: s, Data: b, Cut: o.gaps[s]})
	}
	o.gaps[s] = 0
	o.Received += uint64(len(b))
	if !followed {
		o.unstored = o.Received
	}
}

// addChunk keeps a copy of c for the followers. If the window has grown, there is much output. It
// is then copied to a larger buffer, in which it can join the last chunk, so that followers need
// fewer events to read it.
func (o *Attempt) addChunk(c Chunk) {
	if o.Window.Growth() == 0 {
		c.Data = bytes.Clone(c.Data)
		o.chunks = append(o.chunks, c)
		return
	}

	isAdjacent := len(c.Data) <= cap(o.spare) && len(o.chunks) > 0
	if len(c.Data) > cap(o.spare) {
		o.spare = make([]byte, 0, chunkBufferBytes)
	}
	c.Data = append(o.spare, c.Data...)
	o.spare = c.Data[len(c.Data):]

	if isAdjacent {
		last := &o.chunks[len(o.chunks)-1]
		if last.Stream == c.Stream && c.Cut == 0 && last.End() == c.Offset {
			last.Data = last.Data[:len(last.Data)+len(c.Data)]
			return
		}
	}
	o.chunks = append(o.chunks, c)
}

// Bookmark saves the current backlog and offset for Rewind. Call it when followers switch to
// another attempt's output and may come back.
func (o *Attempt) Bookmark() {
	o.bookmark = o.Backlog()
	o.bookmarkEnd = o.Received
}

// MarkShown records that the current followers have already received the output so far in some
// other way, so that Rewind omits it.
func (o *Attempt) MarkShown() {
	o.bookmark = nil
	o.bookmarkEnd = o.Received
}

// Rewind returns what a follower needs to start reading o: a backlog of earlier output, and the
// offset to pass to After for the rest. If the follower has read o before, the backlog omits only
// bytes that it has already seen. If the task's output is on disk, pass its result as loaded.
// Otherwise pass nil.
func (o *Attempt) Rewind(loaded *tasks.Result) (backlog []Chunk, offset uint64) {
	switch {
	case max(o.Read, o.unstored) <= o.bookmarkEnd:
		return o.bookmark, o.bookmarkEnd
	case loaded != nil:
		return BacklogOf(loaded), o.Received
	}
	return o.Backlog(), o.Received
}

// SkipTo advances to offset after a restart of this node has lost the earlier output. The lost
// bytes are counted as cut from standard output, because their stream is unknown.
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

// After returns the chunk that contains the byte at offset, trimmed to start at that byte. If there
// is no such chunk, the returned Data is nil.
func (o *Attempt) After(offset uint64) Chunk {
	for _, c := range o.chunks {
		if offset < c.End() {
			if offset > c.Offset {
				c.Data = c.Data[offset-c.Offset:]
				c.Offset = offset
				c.Cut = 0
			}
			c.Data = slices.Clip(c.Data) // later output may lie behind it
			return c
		}
	}
	return Chunk{}
}

// MarkRead records that all followers have read up to offset, and drops the chunks before it.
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
	o.spare = nil
}

// Unload drops the reference to the result, whose output is now only on disk.
func (o *Attempt) Unload() { o.result = nil }

// End returns the offset just after the chunk's last byte.
func (c Chunk) End() uint64 { return c.Offset + uint64(len(c.Data)) }
