package squeeze

import (
	"bytes"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	headerBytes = 8
	blockBytes  = 64 << 10 // the most plain bytes of a compressed block
	maxCodecs   = 4        // how many blocks the process compresses at once, and how many it decompresses
)

// buffer has room for a block with its header, also if compression has enlarged it.
type buffer [blockBytes + 1024]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// encoding has a token for each encoder in use.
var encoding = make(chan struct{}, maxCodecs)

// encoders are used as streams. EncodeAll would create a channel, which belongs to one synctest bubble.
var encoders = sync.Pool{New: func() any {
	e, _ := zstd.NewWriter(nil, // the options are valid
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(2*blockBytes),
		zstd.WithEncoderCRC(false),
		zstd.WithLowerEncoderMem(true))
	return e
}}

// decoder allocates its buffers at their first use. It never writes beyond the capacity of its destination.
var decoder, _ = zstd.NewReader(nil, // the options are valid
	zstd.WithDecoderConcurrency(maxCodecs),
	zstd.WithDecoderMaxMemory(2*blockBytes),
	zstd.WithDecodeAllCapLimit(true))

// compress appends a zstd frame with plain to dst.
func compress(dst, plain []byte) ([]byte, error) {
	encoding <- struct{}{}
	defer func() { <-encoding }()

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
