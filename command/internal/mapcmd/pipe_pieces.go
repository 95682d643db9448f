package mapcmd

import (
	"bytes"
	"io"
	"slices"
)

// pieceBytes is the size of each part that a pieces buffer allocates.
const pieceBytes = 64 << 10

// pieces is a byte buffer made of small parts, so that it grows without copying. A single slice
// that grew to the largest block would need several times that much memory.
type pieces struct {
	parts [][]byte
	size  int
	spare [][]byte // unused parts
}

// room returns the free space after the last byte, adding a part if necessary. After writing n
// bytes to it, call grow(n).
func (p *pieces) room() []byte {
	if len(p.parts) > 0 {
		last := p.parts[len(p.parts)-1]
		if len(last) < cap(last) {
			return last[len(last):cap(last)]
		}
	}

	if len(p.spare) == 0 {
		p.spare = append(p.spare, make([]byte, pieceBytes))
	}
	part := p.spare[len(p.spare)-1]
	p.spare = p.spare[:len(p.spare)-1]

	p.parts = append(p.parts, part[:0])
	return part
}

// reuse recycles the memory of a buffer that take returned. The caller must not read taken
// afterwards.
func (p *pieces) reuse(taken pieces) {
	for _, part := range taken.parts {
		if len(part) == pieceBytes { // a shorter part may share its memory with p
			p.spare = append(p.spare, part)
		}
	}
}

func (p *pieces) grow(n int) {
	last := &p.parts[len(p.parts)-1]
	*last = (*last)[:len(*last)+n]
	p.size += n
}

func (p *pieces) write(b []byte) {
	for len(b) > 0 {
		n := copy(p.room(), b)
		p.grow(n)
		b = b[n:]
	}
}

// fill reads until p has size bytes. It returns io.EOF if the stream ends before.
func (p *pieces) fill(from io.Reader, size int) error {
	for p.size < size {
		room := p.room()
		n, err := from.Read(room[:min(len(room), size-p.size)])
		p.grow(n)
		if err != nil && p.size < size {
			return err
		}
	}
	return nil
}

// take removes the first n bytes, and returns them.
func (p *pieces) take(n int) pieces {
	taken := pieces{size: n}
	p.size -= n

	for n > 0 {
		part := p.parts[0]
		if n <= len(part) {
			taken.parts = append(taken.parts, part[:n:n])
			p.parts[0] = part[n:]
			break
		}

		taken.parts = append(taken.parts, part)
		n -= len(part)
		p.parts[0] = nil
		p.parts = p.parts[1:]
	}
	return taken
}

// wholeLinesSize returns the number of bytes up to and including the last line end.
func (p *pieces) wholeLinesSize() int {
	start := p.size
	for _, part := range slices.Backward(p.parts) {
		start -= len(part)
		if bytes.Contains(part, newline) { // much faster than the search from the end
			return start + bytes.LastIndexByte(part, '\n') + 1
		}
	}
	return 0
}

// lines returns the number of lines. The last one may lack its end.
func (p *pieces) lines() (n int64) {
	for _, part := range p.parts {
		n += int64(bytes.Count(part, newline))
	}
	if p.wholeLinesSize() < p.size {
		n++
	}
	return n
}

func (p *pieces) reader() io.Reader {
	readers := make([]io.Reader, len(p.parts))
	for i, part := range p.parts {
		readers[i] = bytes.NewReader(part)
	}
	return io.MultiReader(readers...)
}
