package squeeze

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"
)

// ErrInvalid means that a body is not in the format of this package, or unpacks to more than was announced.
var ErrInvalid = errors.New("invalid compressed data")

// Reader decompresses a body that a Writer produced. It never reads beyond the current block.
//
// A body is a sequence of independent blocks. Each has this layout, with big-endian integers:
//
//	offset  size  field
//	0       4     n, the number of plain (uncompressed) bytes; 0 ends the body
//	4       4     m, the number of compressed bytes, less than n; 0 if the block is not compressed
//	8       m     a zstd frame of n bytes, at most 1 MiB; or the n plain bytes
//
// HTTP ranges refer to the plain bytes.
//
// A compressed block of more than 64 KiB is called large. Large blocks are only sent in response to
// a request with the header "Scagent-Blocks: large". They use zstd's
// default level and a window of 1 MiB. Small blocks use its fastest level.
type Reader struct {
	r     io.Reader
	left  int64 // how many uncompressed bytes the remaining blocks may contain
	exact bool  // the body must contain exactly that many
	err   error

	plain    int64   // unread bytes of the current block, if it is not compressed
	unpacked []byte  // unread decompressed data of the current block, if it is compressed
	buf      *buffer // the buffer that unpacked points into

	large *largeBlock // set while a large block still has data to decompress

	arrived sample // the time spent reading block data; waits for the next header don't count
}

// NewReader returns a Reader for a body of at most limit uncompressed bytes. It rejects a block
// that exceeds the limit before decompressing it. Reading returns ErrInvalid, io.ErrUnexpectedEOF
// or an error from r.
func NewReader(r io.Reader, limit int64) *Reader { return &Reader{r: r, left: limit} }

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (n int, err error) {
	if err := r.advance(); err != nil {
		return 0, err
	}

	if r.plain == 0 {
		n = copy(p, r.unpacked)
		r.unpacked = r.unpacked[n:]
		return n, nil
	}

	began := time.Now()
	n, err = r.r.Read(p[:min(int64(len(p)), r.plain)])
	r.tookPlain(int64(n), began, err)
	return n, r.err
}

// CopyTo writes the next n bytes to w. For plain blocks it calls move, which must copy that many bytes
// from the underlying reader to w. After the last byte that the limit allows, CopyTo checks the end of the body.
func (r *Reader) CopyTo(w io.Writer, n int64, move func(n int64) (int64, error)) (done int64, err error) {
	for done < n {
		if err := r.advance(); err != nil {
			return done, err
		}

		if r.plain > 0 {
			began := time.Now()
			moved, err := move(min(n-done, r.plain))
			r.tookPlain(moved, began, err)
			done += moved
			continue
		}

		var written int
		written, r.err = w.Write(r.unpacked[:min(n-done, int64(len(r.unpacked)))])
		r.unpacked = r.unpacked[written:]
		done += int64(written)
	}

	if r.left == 0 {
		return done, r.advance()
	}
	return done, r.err
}

// tookPlain notes a read from a plain block.
func (r *Reader) tookPlain(n int64, began time.Time, err error) {
	r.arrived.add(n, time.Since(began))
	r.plain -= n
	if err != io.EOF || r.plain > 0 {
		r.err = unexpected(err)
	}
}

// advance begins the next block if the current one is used up.
func (r *Reader) advance() error {
	switch {
	case r.err != nil || r.plain > 0 || len(r.unpacked) > 0:
	case r.large != nil:
		r.err = r.continueLarge()
	default:
		r.err = r.beginBlock()
	}
	return r.err
}

func (r *Reader) beginBlock() error {
	if r.buf != nil {
		buffers.Put(r.buf)
		r.buf = nil
	}

	var header [headerBytes]byte
	if _, err := io.ReadFull(r.r, header[:]); err != nil {
		return unexpected(err)
	}
	plain := int64(binary.BigEndian.Uint32(header[:4]))
	packed := int64(binary.BigEndian.Uint32(header[4:]))

	switch {
	case plain > r.left:
		return fmt.Errorf("%w: it unpacks to more bytes than were announced", ErrInvalid)
	case packed > 0 && (packed >= plain || plain > largeBlockBytes):
		return fmt.Errorf("%w: a block of %d bytes for %d", ErrInvalid, packed, plain)
	case plain == 0 && r.exact && r.left > 0:
		return io.ErrUnexpectedEOF
	case plain == 0:
		r.r.Read(header[:1]) // an HTTP connection is only used again after the end of its body was read
		return io.EOF
	}

	r.left -= plain
	if packed == 0 {
		r.plain = plain
		return nil
	}
	if plain > blockBytes {
		return r.beginLarge(plain, packed)
	}
	return r.unpack(plain, packed)
}

// unpack reads a small compressed block.
func (r *Reader) unpack(plain, packed int64) error {
	in := buffers.Get().(*buffer)
	defer buffers.Put(in)

	began := time.Now()
	if _, err := io.ReadFull(r.r, in[:packed]); err != nil {
		return unexpected(err)
	}
	r.arrived.add(packed, time.Since(began))

	r.buf = buffers.Get().(*buffer)
	out, err := decoder.DecodeAll(in[:packed], r.buf[:0])
	if err != nil {
		return fmt.Errorf("%w: %v", ErrInvalid, err)
	}
	if int64(len(out)) != plain {
		return fmt.Errorf("%w: a block unpacks to %d bytes, want %d", ErrInvalid, len(out), plain)
	}

	r.unpacked = out
	return nil
}

// unexpected converts io.EOF to io.ErrUnexpectedEOF, for reads in the middle of a body.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
