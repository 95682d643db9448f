package output

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// maxJoinedBytes limits the size of a chunk that is made by joining consecutive frames of one
// stream.
const maxJoinedBytes = 64 << 10

// Reader is a read position in an attempt's transcript. Unlike a follower, it doesn't make the
// attempt retain any output. The zero value is at the beginning.
type Reader struct {
	segment int
	offset  int      // within the segment
	streams [3]int64 // by wire.Stream: bytes read so far, including missing ones
	had     [3]int64 // by wire.Stream: bytes that the caller got from elsewhere
}

// Had records that the caller got c from elsewhere, so that r skips those bytes.
func (r *Reader) Had(c Chunk) { r.had[c.Stream] += c.Cut + int64(len(c.Data)) }

// Next returns the next chunks of t if they are in memory. If they are in a stored segment, it
// returns that segment instead, which the caller loads and passes to ReadSegment. At the end of t
// it returns neither.
//
// ok is false if t is nil or the next segment is missing. CatchUp then returns what is left of the
// output.
func (r *Reader) Next(t *Transcript) (chunks []Chunk, stored *tasks.Content, ok bool) {
	for t != nil {
		if r.segment < len(t.Stored) {
			return nil, &t.Stored[r.segment], true
		}

		frames, found := t.segment(r.segment)
		if !found {
			break
		}
		if r.segment == t.full {
			return r.read(frames), nil, true
		}
		if chunks = r.ReadSegment(frames); len(chunks) > 0 {
			return chunks, nil, true
		}
	}
	return nil, nil, false
}

// ReadSegment returns the unread chunks of a full segment, and moves on to the next one.
func (r *Reader) ReadSegment(frames []byte) []Chunk {
	chunks := r.read(frames)
	r.segment++
	r.offset = 0
	return chunks
}

func (r *Reader) read(frames []byte) (chunks []Chunk) {
	rest := bytes.NewBuffer(frames[min(r.offset, len(frames)):])
	r.offset = len(frames)

	for rest.Len() > 0 {
		c := nextFrame(rest)
		r.streams[c.Stream] += c.Cut + int64(len(c.Data))
		if unread := r.streams[c.Stream] - r.had[c.Stream]; unread <= int64(len(c.Data)) {
			c = c.lastBytes(max(0, unread), MaxHeadBytes)
		}

		if last := len(chunks) - 1; last >= 0 && chunks[last].canJoin(c) {
			chunks[last].Data = append(chunks[last].Data, c.Data...)
		} else if len(c.Data) > 0 {
			chunks = append(chunks, c)
		}
	}
	return chunks
}

// nextFrame decodes one frame. Stored segments are protected by a checksum, so it only has to avoid
// panicking on malformed input.
func nextFrame(frames *bytes.Buffer) Chunk {
	stream, _ := frames.ReadByte()
	cut, _ := binary.ReadUvarint(frames)
	length, _ := binary.ReadUvarint(frames)

	data := frames.Next(int(min(length, uint64(frames.Len()))))
	return Chunk{Stream: min(wire.Stream(stream), wire.Stderr), Cut: int64(cut), Data: slices.Clip(data)}
}

func (c Chunk) canJoin(next Chunk) bool {
	return c.Stream == next.Stream && next.Cut == 0 && len(c.Data)+len(next.Data) <= maxJoinedBytes
}

// CatchUp returns the unread part of backlog, which contains the head and the tail of each stream.
// It moves r to the end of t, which may be nil.
func (r *Reader) CatchUp(t *Transcript, backlog []Chunk) (chunks []Chunk) {
	var ends [3]int64
	for _, c := range backlog {
		begin := ends[c.Stream]
		ends[c.Stream] += c.Cut + int64(len(c.Data))

		had := max(r.streams[c.Stream], r.had[c.Stream])
		unread := ends[c.Stream] - had
		if unread <= 0 {
			continue
		}

		if had > begin {
			c = c.lastBytes(unread, begin)
		}
		r.streams[c.Stream] = ends[c.Stream]
		chunks = append(chunks, c)
	}

	if t != nil {
		r.segment = t.full
		r.offset = len(t.last)
	}
	return chunks
}

// lastBytes trims a backlog chunk to its last n bytes, counting missing bytes too. begin is the
// position in its stream at which the chunk starts.
func (c Chunk) lastBytes(n, begin int64) Chunk {
	afterGap := int64(len(c.Data))
	if c.Cut > 0 {
		afterGap = max(0, afterGap-max(0, MaxHeadBytes-begin))
	}

	kept := min(n, afterGap)
	c.Data = c.Data[int64(len(c.Data))-kept:]
	c.Cut = n - kept
	return c
}
