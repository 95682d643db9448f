package chunk

import (
	"context"
	"errors"
	"io"
	"math/bits"

	"github.com/cespare/xxhash/v2"
	"github.com/restic/chunker"
)

// These constants are part of the protocol. Nodes with other values would find no common chunks.
const (
	// polynomial is an irreducible polynomial of degree 53, for the rolling hash.
	polynomial = chunker.Pol(0x3DA3358B4DC173)
	// The average size of a chunk is between 2 KiB and 1 MiB.
	minGrain Grain = 11
	maxGrain Grain = 20
)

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
	rolling *chunker.BaseChunker
	sum     *xxhash.Digest // the current chunk's hash so far
	size    int64          // the current chunk's size so far
	chunks  []Chunk
}

func newCutter(grain Grain) *cutter {
	// The rolling hash skips the first half of an average chunk, which halves its cost.
	average := uint(1) << grain
	rolling := chunker.NewBase(polynomial,
		chunker.WithBaseBoundaries(average/2, 8*average),
		chunker.WithBaseAverageBits(int(grain)-1))

	return &cutter{rolling: rolling, sum: xxhash.New()}
}

func (c *cutter) add(b []byte) {
	for len(b) > 0 {
		n := c.rolling.NextSplitPoint(b)
		isEnd := n >= 0
		if !isEnd {
			n = len(b)
		}

		c.sum.Write(b[:n]) // never fails
		c.size += int64(n)
		b = b[n:]
		if isEnd {
			c.endChunk()
		}
	}
}

func (c *cutter) endChunk() {
	if c.size == 0 {
		return
	}

	c.chunks = append(c.chunks, Chunk{Size: c.size, Sum: c.sum.Sum64()})
	c.sum.Reset()
	c.size = 0
}
