package squeeze

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
)

const (
	headerBytes = 8
	blockBytes  = 64 << 10 // the maximum uncompressed size of a small block, which every release can read
	maxCodecs   = 4        // how many blocks the process compresses at once, and how many small ones it decompresses
)

const (
	largeBlockBytes = 1 << 20 // the maximum uncompressed size of a large block
	maxLargeWrites  = 32      // how many large blocks the process sends at once; further ones are small
)

// buffer is large enough for a small block and its header, even if compression has enlarged the
// block.
type buffer [blockBytes + 1024]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// largeBuffers contains one buffer for a large block's uncompressed data, and one for the block as
// it is sent.
type largeBuffers struct {
	plain [largeBlockBytes]byte
	block [largeBlockBytes + 1024]byte
}

var (
	largeBufferPool = sync.Pool{New: func() any { return new(largeBuffers) }}
	largeWrites     atomic.Int32 // how many largeBuffers are in use
)

// takeLargeBuffers returns buffers for a large block, or nil if too many are in use. The caller
// must release them.
func takeLargeBuffers() *largeBuffers {
	if largeWrites.Add(1) > maxLargeWrites {
		largeWrites.Add(-1)
		return nil
	}
	return largeBufferPool.Get().(*largeBuffers)
}

func (b *largeBuffers) release() {
	largeBufferPool.Put(b)
	largeWrites.Add(-1)
}

// encoding is a semaphore that limits the encoders in use to maxCodecs.
var encoding = make(chan struct{}, maxCodecs)

// The encoders are used as streams. EncodeAll would create a channel, which belongs to one synctest bubble.
var (
	smallEncoders = newEncoders(zstd.SpeedFastest, 2*blockBytes)
	largeEncoders = newEncoders(zstd.SpeedDefault, largeBlockBytes)
)

func newEncoders(level zstd.EncoderLevel, window int) *sync.Pool {
	return &sync.Pool{New: func() any {
		e, _ := zstd.NewWriter(nil, // the options are valid
			zstd.WithEncoderLevel(level),
			zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(window),
			zstd.WithEncoderCRC(false),
			zstd.WithLowerEncoderMem(true))
		return e
	}}
}

// decoder unpacks small blocks. It allocates its buffers at their first use. It never writes beyond the capacity of its destination.
var decoder, _ = zstd.NewReader(nil, // the options are valid
	zstd.WithDecoderConcurrency(maxCodecs),
	zstd.WithDecoderMaxMemory(2*blockBytes),
	zstd.WithDecodeAllCapLimit(true))

// compress appends a zstd frame with plain to dst.
func compress(dst, plain []byte) ([]byte, error) {
	encoding <- struct{}{}
	defer func() { <-encoding }()

	encoders := smallEncoders
	if len(plain) > blockBytes {
		encoders = largeEncoders
	}

	e := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)

	out := bytes.NewBuffer(dst)
	e.Reset(out)
	if _, err := e.Write(plain); err != nil {
		return nil, err
	}
	err := e.Close()
	return out.Bytes(), err
}
