package squeeze

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
)

// This file reads large blocks. On a slow link one can take minutes, so a Reader returns its data as it arrives.

var streamDecoders = sync.Pool{New: func() any {
	d, _ := zstd.NewReader(nil, // the options are valid
		zstd.WithDecoderConcurrency(1), // so it starts no goroutine
		zstd.WithDecoderMaxWindow(largeBlockBytes))
	return d
}}

// largeBlock is a compressed block that is being read.
type largeBlock struct {
	decoder *zstd.Decoder
	frame   frameReader
	left    int64 // uncompressed bytes that haven't been read yet
}

// frameReader reads the compressed bytes of one block.
type frameReader struct {
	r       io.Reader
	left    int64
	arrived *sample
	err     error // the error from r
}

func (f *frameReader) Read(p []byte) (int, error) {
	if f.left == 0 {
		return 0, io.EOF
	}

	began := time.Now()
	n, err := f.r.Read(p[:min(int64(len(p)), f.left)])
	f.arrived.add(int64(n), time.Since(began))

	f.left -= int64(n)
	if f.left > 0 {
		f.err = unexpected(err)
	}
	return n, f.err
}

// beginLarge begins to read a large block.
func (r *Reader) beginLarge(plain, packed int64) error {
	r.large = &largeBlock{
		decoder: streamDecoders.Get().(*zstd.Decoder),
		frame:   frameReader{r: r.r, left: packed, arrived: &r.arrived},
		left:    plain,
	}
	if err := r.large.decoder.Reset(&r.large.frame); err != nil {
		return fmt.Errorf("begin a compressed block: %w", err)
	}
	return r.continueLarge()
}

// continueLarge unpacks the next piece of a large block.
func (r *Reader) continueLarge() error {
	b := r.large
	if r.buf == nil {
		r.buf = buffers.Get().(*buffer)
	}

	piece := r.buf[:min(b.left, blockBytes)]
	if _, err := io.ReadFull(b.decoder, piece); err != nil {
		return b.failure(err)
	}

	b.left -= int64(len(piece))
	if b.left == 0 {
		if err := b.end(); err != nil {
			return err
		}
		r.large = nil
	}

	r.unpacked = piece
	return nil
}

// end checks that the block has no more data, and frees its decoder.
func (b *largeBlock) end() error {
	n, err := b.decoder.Read(make([]byte, 1))
	if n > 0 || err == nil {
		err = errors.New("a block unpacks to more bytes than its header says")
	}
	if err != io.EOF || b.frame.left > 0 {
		return b.failure(err)
	}

	b.decoder.Reset(nil) // never fails for an open decoder
	streamDecoders.Put(b.decoder)
	return nil
}

// failure returns the error of the link if there was one, and else ErrInvalid with the error of the decoder.
func (b *largeBlock) failure(err error) error {
	if b.frame.err != nil {
		return b.frame.err
	}
	return fmt.Errorf("%w: %v", ErrInvalid, err)
}
