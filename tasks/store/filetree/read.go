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

	from  io.Reader
	r     *bufio.Reader // reads from from
	head  []byte        // the encoded head of the current entry, until buf is used again
	buf   []byte
	left  int64  // bytes of the current entry's content that were not read yet
	spans []span // the parts of the file that have data; nil if it has no holes

	extent Extent // the current entry's position in the tree

	// If the source has a manifest, these fields take the place of r.
	described described
	stream    *Stream  // nil before the first entry
	current   *Listed  // the entry that Next returned last
	listed    []Listed // the entries after it
}

// NewReader returns a Reader of the tree in r. It buffers r.
func NewReader(r io.Reader) *Reader { return NewReaderOfSize(r, readAheadBytes) }

// NewReaderOfSize returns a Reader for a tree whose size is known, so that it can use small buffers
// for a small tree.
func NewReaderOfSize(r io.Reader, size int64) *Reader {
	n := int(min(max(size, minBufBytes), readAheadBytes))
	if d, hasManifest := r.(described); hasManifest {
		return &Reader{described: d, buf: make([]byte, min(n, bufBytes))}
	}
	return &Reader{from: r, r: bufio.NewReaderSize(r, n), buf: make([]byte, min(n, bufBytes))}
}

// Read reads the content of the entry that Next returned last.
func (r *Reader) Read(p []byte) (n int, err error) {
	if r.left == 0 {
		return 0, io.EOF
	}

	if r.current != nil {
		n, err = r.stream.readData(p, r.current, r.left)
	} else {
		n, err = r.r.Read(p[:min(int64(len(p)), r.left)])
	}

	r.left -= int64(n)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// Next returns the next entry or, in place of one, a note on a file that was left out. The
// error is io.EOF after the last. Next checks names with tasks.CheckRemotePath.
func (r *Reader) Next() (e Entry, note string, err error) {
	next := r.nextInTree
	if r.described != nil {
		next = r.nextListed
	}

	for {
		h, err := next()
		if err != nil {
			return e, "", err
		}

		r.left = h.DataBytes
		r.spans = h.spans
		if h.Former == nil {
			return h.Entry, h.Note, nil
		}
		if r.EachFormer != nil {
			r.EachFormer(h.Former)
		}
	}
}

// nextInTree skips the unread data of the previous entry, and reads the next head.
func (r *Reader) nextInTree() (h Head, err error) {
	if err := r.skip(); err != nil {
		return h, badTree("%v", err)
	}
	if r.head, err = ReadHead(r.r, r.buf); err != nil {
		return h, err
	}

	h, err = ParseHead(r.head)
	r.extent = Extent{At: r.extent.End, End: r.extent.End + int64(len(r.head)) + h.DataBytes}
	return h, err
}

// skip passes over the unread data of the current entry. It doesn't read it if the source can seek.
func (r *Reader) skip() error {
	if seeker, canSeek := r.from.(io.Seeker); canSeek && r.left > int64(r.r.Size()) {
		if _, err := seeker.Seek(r.left-int64(r.r.Buffered()), io.SeekCurrent); err == nil { // a pipe is an *os.File too
			r.r.Reset(r.from)
			r.left = 0
		}
	}

	_, err := io.CopyBuffer(writeOnly{io.Discard}, struct{ io.Reader }{r}, r.buf)
	return err
}

// Extent returns the byte range in the tree of the entry that Next returned last.
func (r *Reader) Extent() Extent { return r.extent }

// DataBytes returns how many bytes of the current file Read has yet to return.
func (r *Reader) DataBytes() int64 { return r.left }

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
