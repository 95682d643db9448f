package output

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// maxJoinedBytes is the size up to which frames of one stream make one chunk.
const maxJoinedBytes = 64 << 10

// Reader is a position in the output of an attempt. The attempt keeps nothing for it. The zero value is the beginning.
type Reader struct {
	segment int
	offset  int      // in that segment
	streams [3]int64 // by wire.Stream: the bytes so far, with the missing ones
	had     [3]int64 // likewise: the bytes that the caller has from elsewhere
}

// Had notes a chunk that the caller has got without r. r leaves it out.
func (r *Reader) Had(c Chunk) { r.had[c.Stream] += c.Cut + int64(len(c.Data)) }

// Next returns the next chunks of t, or else the stored segment that has them, for ReadSegment. It returns neither at the
// end of t. ok is false if t, which may be nil, lacks the next segment; CatchUp then gives what is left.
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

// nextFrame decodes a frame. A checksum protects stored segments, so it only has to survive wrong ones.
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

// CatchUp returns the unread part of a backlog, which has the head and the tail of each stream. It moves r to the end of t,
// which may be nil.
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

// lastBytes returns the last n bytes of a chunk of a backlog, missing ones included. The chunk begins at a position of its stream.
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
