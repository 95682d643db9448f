package chunk

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// These are the wire formats. Numbers are uvarints unless a type is given.
//
//	outline  the size; a u8 that is 1 for a tree and otherwise 0; 16 samples of 64 bytes
//	list     for each chunk, its size and its sum as a big-endian u64; a size of 0 is padding, and has no sum
//	ranges   for each range, its distance from the end of the previous range, and its size

// ErrBad is the error for an outline, a list or ranges that are malformed.
var ErrBad = errors.New("malformed description of chunks")

// Padding may be sent before any chunk in an encoded list. It tells the receiver that the sender is
// still computing chunks.
const Padding = "\x00"

// maxRanges bounds the memory for the ranges of a request.
const maxRanges = 1 << 20

// maxPadding bounds the padding of a list.
const maxPadding = 1 << 16

// AppendSize appends a content's size, which is the first field of an encoded outline, to b.
func AppendSize(b []byte, size int64) []byte { return binary.AppendUvarint(b, uint64(size)) }

// ReadSize reads a content's size, which is the first field of an encoded outline.
func ReadSize(r io.ByteReader) (int64, error) {
	size, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, err
	}
	if size > 1<<62 {
		return 0, fmt.Errorf("%w: a content of %d bytes", ErrBad, size)
	}
	return int64(size), nil
}

// Encode returns the encoded outline.
func (o *Outline) Encode() []byte {
	var kind byte
	if o.IsTree {
		kind = 1
	}

	b := append(AppendSize(nil, o.Size), kind)
	for _, sample := range o.samples {
		b = append(b, sample[:]...)
	}
	return b
}

// ReadOutline reads the rest of an outline, after ReadSize has returned size.
func ReadOutline(r io.Reader, size int64) (*Outline, error) {
	var b [1 + Samples*sampleBytes]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return nil, err
	}

	o := &Outline{Size: size, IsTree: b[0] == 1}
	for i := range o.samples {
		copy(o.samples[i][:], b[1+i*sampleBytes:])
	}
	return o, nil
}

// EncodeList returns the encoded list of chunks.
func EncodeList(chunks []Chunk) (b []byte) {
	for _, c := range chunks {
		b = binary.AppendUvarint(b, uint64(c.Size))
		b = binary.BigEndian.AppendUint64(b, c.Sum)
	}
	return b
}

// ReadList reads the encoded chunk list for a content of size bytes.
func ReadList(from io.Reader, size int64) (chunks []Chunk, err error) {
	r := bufio.NewReader(from)
	var sum [8]byte
	padding := 0

	for left := size; left > 0; {
		n, err := binary.ReadUvarint(r)
		switch {
		case err != nil:
			return nil, err
		case n > uint64(left):
			return nil, fmt.Errorf("%w: the chunks have more than %d bytes", ErrBad, size)
		case len(chunks) == maxChunks || padding == maxPadding:
			return nil, fmt.Errorf("%w: the list is too long", ErrBad)
		case n == 0:
			padding++
			continue
		}

		if _, err := io.ReadFull(r, sum[:]); err != nil {
			return nil, err
		}
		chunks = append(chunks, Chunk{Size: int64(n), Sum: binary.BigEndian.Uint64(sum[:])})
		left -= int64(n)
	}
	return chunks, nil
}

// EncodeRanges returns the encoded ranges, which must be in ascending order.
func EncodeRanges(ranges []Range) (b []byte) {
	end := int64(0)
	for _, r := range ranges {
		b = binary.AppendUvarint(b, uint64(r.At-end))
		b = binary.AppendUvarint(b, uint64(r.Size))
		end = r.end()
	}
	return b
}

// ReadRanges reads encoded ranges from the reader until EOF. They must lie within a content of size
// bytes. Ranges can't overlap, so they add up to at most size bytes.
func ReadRanges(from io.Reader, size int64) (ranges []Range, err error) {
	r := bufio.NewReader(from)
	for end := int64(0); ; {
		gap, err := binary.ReadUvarint(r)
		if err == io.EOF {
			return ranges, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrBad, err)
		}

		n, err := binary.ReadUvarint(r)
		left := uint64(size - end)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%w: a range has no size", ErrBad)
		case n == 0 || gap > left || n > left-gap:
			return nil, fmt.Errorf("%w: a range is empty, or outside the %d bytes of the content", ErrBad, size)
		case len(ranges) == maxRanges:
			return nil, fmt.Errorf("%w: more than %d ranges", ErrBad, maxRanges)
		}

		next := Range{At: end + int64(gap), Size: int64(n)}
		ranges = append(ranges, next)
		end = next.end()
	}
}
