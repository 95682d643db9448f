package filetree

import (
	"bufio"
	"errors"
	"io"
	"math"
)

// ErrBad is the error for input that is malformed or truncated.
var ErrBad = errors.New("not a tree")

const (
	readAheadBytes = 256 << 10
	minBufBytes    = 512
)

// Reader reads a tree.
type Reader struct {
	// EachFormer, if not nil, is called with each Former that Next skips over. Their names are not
	// validated.
	EachFormer func(*Former)

	r     *bufio.Reader
	buf   []byte
	left  int64  // bytes of the current entry's content that were not read yet
	spans []span // the parts of the file that have data; nil if it has no holes

	extent Extent // the current entry's position in the tree
}

// NewReader returns a Reader of the tree in r. It buffers r.
func NewReader(r io.Reader) *Reader { return NewReaderOfSize(r, readAheadBytes) }

// NewReaderOfSize returns a Reader for a tree whose size is known, so that it can use small buffers
// for a small tree.
func NewReaderOfSize(r io.Reader, size int64) *Reader {
	n := int(min(max(size, minBufBytes), readAheadBytes))
	return &Reader{r: bufio.NewReaderSize(r, n), buf: make([]byte, min(n, bufBytes))}
}

// Read reads the content of the entry that Next returned last.
func (r *Reader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.r.Read(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// Next returns the next entry or, in place of one, a note on a file that was left out. The
// error is io.EOF after the last. Next checks names with tasks.CheckRemotePath.
func (r *Reader) Next() (e Entry, note string, err error) {
	for {
		if e, note, err = r.next(); err != errFormer {
			return e, note, err
		}
	}
}

var errFormer = errors.New("the head is that of a Former")

func (r *Reader) next() (e Entry, note string, err error) {
	// Skip the unread content of the previous entry.
	if _, err := io.CopyBuffer(writeOnly{io.Discard}, struct{ io.Reader }{r}, r.buf); err != nil {
		return e, "", badTree("%v", err)
	}

	encoded, err := ReadHead(r.r, r.buf)
	if err != nil {
		return e, "", err
	}
	h, err := ParseHead(encoded)
	if err != nil {
		return e, "", err
	}

	r.left = h.DataBytes
	r.spans = h.spans
	r.extent = Extent{At: r.extent.End, End: r.extent.End + int64(len(encoded)) + h.DataBytes}

	if h.Former == nil {
		return h.Entry, h.Note, nil
	}
	if r.EachFormer != nil {
		r.EachFormer(h.Former)
	}
	return e, "", errFormer
}

// Extent returns the byte range in the tree of the entry that Next returned last.
func (r *Reader) Extent() Extent { return r.extent }

// DataRanges returns the offset and length of each part of the current file that is not a hole.
// Read returns the bytes of these parts. The result is nil for a file without holes.
func (r *Reader) DataRanges() (ranges [][2]int64) {
	for _, s := range r.spans {
		ranges = append(ranges, [2]int64{s.at, s.n})
	}
	return ranges
}

// File returns the whole content of e, the file that Next returned last, with zeros in its holes.
func (r *Reader) File(e *Entry) io.Reader {
	if r.spans == nil {
		return r
	}

	var parts []io.Reader
	end := int64(0)
	for _, s := range r.spans {
		parts = append(parts, io.LimitReader(zeros{}, s.at-end), io.LimitReader(r, s.n))
		end = s.at + s.n
	}

	parts = append(parts, io.LimitReader(zeros{}, e.Size-end))
	return io.MultiReader(parts...)
}

// spansOf converts data, a list of alternating offsets and lengths, to the parts of a sparse file
// that contain data. n is their total size, or -1 if they are invalid for a file of the given size.
func spansOf(data []int64, size int64) (spans []span, n int64) {
	spans = make([]span, 0, len(data)/2)
	for end := int64(0); len(data) > 1; data = data[2:] {
		at, length := data[0], data[1]
		if at < end || length < 0 {
			return nil, -1
		}
		if length > math.MaxInt64-at || at+length > size {
			return nil, -1
		}

		spans = append(spans, span{at: at, n: length})
		end = at + length
		n += length
	}

	if len(data) > 0 {
		return nil, -1
	}
	return spans, n
}
