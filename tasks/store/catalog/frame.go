package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// windowBytes bounds the memory for one frame.
const windowBytes = 4 << 20

// ErrDamaged means that a compressed frame does not decode to the expected data.
var ErrDamaged = errors.New("a file in the snapshot is damaged")

var encoders = sync.Pool{New: func() any {
	e, _ := zstd.NewWriter(nil, // the options cause no error
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithWindowSize(windowBytes))
	return e
}}

// Compress writes data as one frame, and returns the size of the data.
func Compress(frame io.Writer, data io.Reader) (size int64, err error) {
	e := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)

	e.Reset(frame)
	if size, err = e.ReadFrom(data); err != nil {
		return 0, err
	}
	return size, e.Close()
}

// Decompress calls use with a reader for the decompressed data of frame. That reader passes on
// errors from reading frame, and returns ErrDamaged if the frame is invalid.
func Decompress(frame io.Reader, use func(data io.Reader) error) error {
	source := &notingReader{from: frame}

	// Decoders are not pooled, because they have channels, which cannot pass from one synctest bubble to the next.
	d, err := zstd.NewReader(source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowBytes))
	if err != nil {
		return err
	}
	defer d.Close()

	return use(dataReader{d, source})
}

// notingReader remembers the underlying reader's error, so that it can be told apart from the
// decoder's own errors.
type notingReader struct {
	from io.Reader
	err  error
}

func (r *notingReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if err != io.EOF {
		r.err = err
	}
	return n, err
}

type dataReader struct {
	decoder *zstd.Decoder
	source  *notingReader
}

func (r dataReader) Read(p []byte) (int, error) {
	n, err := r.decoder.Read(p)
	switch {
	case err == nil, err == io.EOF:
		return n, err
	case r.source.err != nil:
		return n, r.source.err
	}
	return n, ErrDamaged
}

// Extract decompresses the content c from pack into to. It returns ErrDamaged if the data doesn't
// match c's size and hash.
func Extract(to io.Writer, pack io.ReaderAt, c *Packed) error {
	return Decompress(io.NewSectionReader(pack, c.At, c.Stored), func(data io.Reader) error {
		h := sha256.New()
		size, err := io.Copy(io.MultiWriter(to, h), io.LimitReader(data, c.Size))
		if err == nil && (size != c.Size || hex.EncodeToString(h.Sum(nil)) != c.Hash) {
			return ErrDamaged
		}
		return err
	})
}
