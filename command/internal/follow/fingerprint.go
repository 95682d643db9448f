package follow

import (
	"hash/maphash"
	"slices"
)

// markSpacing sets the distance between the marks of a fingerprint: the next mark is about
// offset/markSpacing further on. A terabyte therefore needs fewer than 2,000 marks. A difference is
// detected at most 1/64 of its offset later, or at the end of the write that contained it.
const markSpacing = 64

// fingerprint records enough about a stream of bytes to recognize it later, without storing it. The
// zero value represents the empty stream.
type fingerprint struct {
	prefix        // covers the whole stream
	marks  []mark // in ascending order; the last one is at size
}

// mark records the hash of all bytes before offset.
type mark struct {
	offset int64
	sum    uint64
}

// add appends bytes to the stream.
func (f *fingerprint) add(b []byte) {
	if len(b) == 0 {
		return
	}

	// Keep the previous last mark only if it is far enough from the one before it.
	if n := len(f.marks); n >= 2 {
		before := f.marks[n-2].offset
		if f.size-before < before/markSpacing {
			f.marks = f.marks[:n-1]
		}
	}

	f.hash.Write(b)
	f.size += int64(len(b))
	f.marks = append(f.marks, mark{f.size, f.hash.Sum64()})
}

// comparison compares a stream with a fingerprint, which must not change meanwhile.
type comparison struct {
	prefix        // the bytes compared so far
	ahead  []mark // the marks that the stream hasn't reached yet
}

// compare begins a comparison with f.
func (f *fingerprint) compare() *comparison {
	c := &comparison{ahead: f.marks}
	c.hash.SetSeed(f.hash.Seed())
	return c
}

// prefix is the state of the hash after the first bytes of a stream.
type prefix struct {
	hash maphash.Hash
	size int64
}

// compareAfter resumes a comparison with f after the prefix p, which must have been hashed with f's
// seed. It returns nil if f doesn't extend beyond p.
func (f *fingerprint) compareAfter(p prefix) *comparison {
	next := slices.IndexFunc(f.marks, func(m mark) bool { return m.offset > p.size })
	if next < 0 {
		return nil
	}
	return &comparison{prefix: p, ahead: f.marks[next:]}
}

// add compares b with the next part of the fingerprint. rest is the part of b that lies beyond the
// fingerprint's end, and same is false if a difference was found.
func (c *comparison) add(b []byte) (rest []byte, same bool) {
	for len(b) > 0 && !c.complete() {
		next := c.ahead[0]
		n := min(int64(len(b)), next.offset-c.size)
		c.hash.Write(b[:n])
		c.size += n
		b = b[n:]

		if c.size < next.offset {
			break
		}
		if c.hash.Sum64() != next.sum {
			return nil, false
		}
		c.ahead = c.ahead[1:]
	}
	return b, true
}

// complete reports whether the stream has repeated all bytes of the fingerprint.
func (c *comparison) complete() bool { return len(c.ahead) == 0 }
