package chunk

import "io"

// Range is a part of a content.
type Range struct{ At, Size int64 }

func (r Range) end() int64 { return r.At + r.Size }

// Base is a content that the receiver already has, together with its chunks.
type Base struct {
	Data   io.ReaderAt
	Chunks []Chunk
}

// piece is a range of a base. If base is nil, it is a range of the new content that the sender must supply.
type piece struct {
	Range
	base io.ReaderAt
}

// Plan says how to build a content. It lists the content's pieces in order, each of which is either
// copied from a base or supplied by the sender.
type Plan []piece

// NewPlan returns the plan for a content with the given chunks.
func NewPlan(chunks []Chunk, bases []Base) Plan {
	known := map[Chunk]piece{}
	for _, b := range bases {
		at := int64(0)
		for _, c := range b.Chunks {
			known[c] = piece{Range{at, c.Size}, b.Data}
			at += c.Size
		}
	}

	var p Plan
	at := int64(0)
	for _, c := range chunks {
		next, isKnown := known[c]
		if !isKnown {
			next = piece{Range: Range{at, c.Size}}
		}
		p = p.add(next)
		at += c.Size
	}
	return p
}

// Copy returns the plan extended by a piece that is copied from the range r of base.
func (p Plan) Copy(base io.ReaderAt, r Range) Plan {
	if r.Size == 0 {
		return p
	}
	return p.add(piece{r, base})
}

// Join returns the plan extended by part, which is the plan for a section of the content that
// begins at offset at.
func (p Plan) Join(part Plan, at int64) Plan {
	for _, next := range part {
		if next.base == nil {
			next.At += at
		}
		p = p.add(next)
	}
	return p
}

// WholePlan returns the plan that takes all of a content from the sender.
func WholePlan(size int64) Plan { return Plan{{Range: Range{0, size}}} }

// add appends a piece, or extends the last piece if the new one continues it.
func (p Plan) add(next piece) Plan {
	if len(p) > 0 {
		last := &p[len(p)-1]
		if last.base == next.base && last.end() == next.At {
			last.Size += next.Size
			return p
		}
	}
	return append(p, next)
}

// From returns the plan for the content without its first n bytes.
func (p Plan) From(n int64) Plan {
	for len(p) > 0 && p[0].Size <= n {
		n -= p[0].Size
		p = p[1:]
	}
	if len(p) == 0 {
		return nil
	}

	rest := append(Plan(nil), p...)
	rest[0].At += n
	rest[0].Size -= n
	return rest
}

// Missing returns the ranges that the sender must supply, in ascending order, and their total size.
func (p Plan) Missing() (ranges []Range, size int64) {
	for _, piece := range p {
		if piece.base == nil {
			ranges = append(ranges, piece.Range)
			size += piece.Size
		}
	}
	return ranges, size
}

// Reader returns a reader that assembles the content. missing must supply the bytes of the ranges
// that Missing returns. If missing or a base ends early, the reader returns io.ErrUnexpectedEOF.
func (p Plan) Reader(missing io.Reader) io.Reader { return &planReader{rest: p, missing: missing} }

type planReader struct {
	rest    Plan
	done    int64 // how many bytes of rest[0] have been read
	missing io.Reader
}

func (r *planReader) Read(b []byte) (n int, err error) {
	if len(r.rest) == 0 {
		return 0, io.EOF
	}

	p := r.rest[0]
	b = b[:min(int64(len(b)), p.Size-r.done)]
	if p.base == nil {
		n, err = r.missing.Read(b)
	} else {
		n, err = p.base.ReadAt(b, p.At+r.done)
	}

	r.done += int64(n)
	if r.done == p.Size {
		r.rest = r.rest[1:]
		r.done = 0
		return n, nil
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// Extract returns the bytes of ranges of a content, one range after the other.
func Extract(content io.ReaderAt, ranges []Range) io.Reader {
	p := make(Plan, len(ranges))
	for i, r := range ranges {
		p[i] = piece{r, content}
	}
	return p.Reader(nil)
}
