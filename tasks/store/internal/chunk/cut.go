package chunk

import (
	"context"
	"errors"
	"io"
	"math"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// The average size of a chunk is between 2 KiB and 1 MiB. Like gear and the rules in cutter, this is
// part of the protocol: nodes with other values would find no common chunks.
const (
	minGrain Grain = 11
	maxGrain Grain = 20
)

// gear has a random number for each byte value.
var gear = func() (table [256]uint64) {
	for b := range table {
		table[b] = xxhash.Sum64([]byte{byte(b)})
	}
	return table
}()

const (
	// maxChunks bounds the memory for a list. It is enough for a content of 1 TiB.
	maxChunks = 1 << 22
	// readBytes is the size of the buffer of Cut.
	readBytes = 256 << 10
)

var errTooManyChunks = errors.New("the content has too many chunks")

// Chunk describes a part of a content. In a list, each chunk begins at the end of the one before it.
type Chunk struct {
	Size int64
	Sum  uint64
}

// Grain is the binary logarithm of the average size of a chunk.
type Grain int

// GrainFor returns the grain for a content of size bytes. Its bases must be cut with the same grain.
func GrainFor(size int64) Grain {
	root := Grain(bits.Len64(uint64(size)) / 2)
	return min(max(root, minGrain), maxGrain)
}

// Cut returns the chunks of a content. It returns the cause of ctx if that ends first.
func Cut(ctx context.Context, content *io.SectionReader, grain Grain) ([]Chunk, error) {
	size := content.Size()
	c := newCutter(grain)
	buf := make([]byte, min(readBytes, size))

	for at := int64(0); at < size; {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}

		b := buf[:min(readBytes, size-at)]
		if n, err := content.ReadAt(b, at); n < len(b) {
			return nil, err
		}

		c.add(b)
		at += int64(len(b))

		if len(c.chunks) >= maxChunks {
			return nil, errTooManyChunks
		}
	}

	c.endChunk()
	return c.chunks, nil
}

// cutter splits the data passed to add into chunks, and collects them.
type cutter struct {
	average int64
	rolling uint64         // the gear hash, which depends on the last 64 bytes
	sum     *xxhash.Digest // the current chunk's hash so far
	size    int64          // the current chunk's size so far
	chunks  []Chunk
}

func newCutter(grain Grain) *cutter { return &cutter{average: 1 << grain, sum: xxhash.New()} }

func (c *cutter) add(b []byte) {
	for len(b) > 0 {
		n, isEnd := c.findEnd(b)
		c.sum.Write(b[:n]) // never fails
		c.size += int64(n)
		b = b[n:]

		if isEnd {
			c.endChunk()
		}
	}
}

// findEnd returns how many bytes of b belong to the current chunk, and whether it ends there. A chunk
// has between half and eight times the average size. Skipping that first half also halves the cost.
func (c *cutter) findEnd(b []byte) (n int, isEnd bool) {
	if skipped := c.average/2 - c.size; skipped > 0 {
		return int(min(skipped, int64(len(b)))), false
	}

	allowed := 8*c.average - c.size
	b = b[:min(allowed, int64(len(b)))]
	below := math.MaxUint64 / uint64(c.average/2)

	rolling := c.rolling
	for i, value := range b {
		if rolling = rolling<<1 + gear[value]; rolling < below {
			return i + 1, true
		}
	}

	c.rolling = rolling
	return len(b), int64(len(b)) == allowed
}

func (c *cutter) endChunk() {
	if c.size == 0 {
		return
	}

	c.chunks = append(c.chunks, Chunk{Size: c.size, Sum: c.sum.Sum64()})
	c.sum.Reset()
	c.size = 0
	c.rolling = 0
}
