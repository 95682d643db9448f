package follow

import (
	"hash/maphash"
	"slices"
)

// markSpacing is the divisor of an offset that gives the distance to the next mark. So a terabyte needs fewer than
// 2,000 marks, and a difference shows at most 1/64 of its offset later, or at the end of the write that had it.
const markSpacing = 64

// fingerprint recognizes a stream of bytes without storing it. The zero value is that of the empty stream.
type fingerprint struct {
	prefix        // all of the stream
	marks  []mark // in ascending order; the last one is at size
}

// mark has the hash of the bytes before an offset.
type mark struct {
	offset int64
	sum    uint64
}

// add appends bytes to the stream.
func (f *fingerprint) add(b []byte) {
	if len(b) == 0 {
		return
	}

	// The mark at the former end stays only if it is far enough from the one before.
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
	prefix        // the bytes so far
	ahead  []mark // those that the stream has not reached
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

// compareAfter begins a comparison with f behind a prefix that has the seed of f. It returns nil if f has no more bytes.
func (f *fingerprint) compareAfter(p prefix) *comparison {
	next := slices.IndexFunc(f.marks, func(m mark) bool { return m.offset > p.size })
	if next < 0 {
		return nil
	}
	return &comparison{prefix: p, ahead: f.marks[next:]}
}

// add compares the next bytes. It returns those behind the end of the fingerprint, and false if the streams differ.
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
