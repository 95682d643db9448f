package tree

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"time"

	"github.com/scagent/scagent/tasks"
)

// ErrBad is the error for input that is malformed or truncated.
var ErrBad = errors.New("not a tree")

const (
	readAheadBytes = 256 << 10
	minBufBytes    = 512
)

// Reader reads a tree.
type Reader struct {
	// EachFormer, if not nil, gets each Former that Next passes. Their names are not checked.
	EachFormer func(*Former)

	r     *bufio.Reader
	buf   []byte
	left  int64  // bytes of the current entry's content that were not read yet
	spans []span // the parts of the file that have data; nil if it has no holes
}

// NewReader returns a Reader of the tree in r. It buffers r.
func NewReader(r io.Reader) *Reader { return NewReaderOfSize(r, readAheadBytes) }

// NewReaderOfSize is NewReader for a tree of a known size. A small one needs no large buffers.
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
	bad := func(format string, a ...any) (Entry, string, error) {
		return Entry{}, "", fmt.Errorf("%w: %s", ErrBad, fmt.Sprintf(format, a...))
	}

	// Skip the unread content of the previous entry.
	if _, err := io.CopyBuffer(writeOnly{io.Discard}, struct{ io.Reader }{r}, r.buf); err != nil {
		return bad("%v", err)
	}

	n, err := binary.ReadUvarint(r.r)
	switch {
	case err != nil:
		return bad("it has no end")
	case n == 0:
		return e, "", io.EOF
	case n > maxHeadBytes:
		return bad("an entry has a head of %d bytes", n)
	}

	b := r.buf
	if n > uint64(len(b)) {
		b = make([]byte, n)
	}
	if _, err := io.ReadFull(r.r, b[:n]); err != nil {
		return bad("it has no end")
	}

	var h longHead
	if err := tasks.Unpack(b[:n], &h); err != nil {
		return bad("%v", err)
	}
	if f := h.former(); f != nil {
		if r.EachFormer != nil {
			r.EachFormer(f)
		}
		return e, "", errFormer
	}
	if h.Note != "" {
		return Entry{Name: h.Name, Change: h.Change}, h.Note, nil
	}

	e = Entry{
		Name:    h.Name,
		Target:  h.Target,
		Same:    h.Same,
		Mode:    fs.FileMode(h.Mode) & (fs.ModeType | fs.ModePerm),
		ModTime: time.Unix(h.Seconds, h.Nanoseconds),
		Size:    h.Size,
		Apart:   h.Apart,
		Change:  h.Change,

		NoPermissions: h.Mode&noPermissions != 0,
	}
	if h.HasInput {
		e.Input = &Former{Name: h.Name, Mode: fs.FileMode(h.InputMode), Size: h.InputSize, Sum: h.InputSum}
	}
	if err := tasks.CheckRemotePath(e.Name); err != nil {
		return bad("%v", err)
	}

	kind := e.Mode.Type()
	switch {
	case kind != 0 && kind != fs.ModeDir && kind != fs.ModeSymlink:
		return bad("%.80q has the mode %s", e.Name, e.Mode)
	case e.Size < 0:
		return bad("%.80q has %d bytes", e.Name, e.Size)
	case e.Same != "":
		if err := tasks.CheckRemotePath(e.Same); err != nil {
			return bad("%v", err)
		}
	}

	r.spans = nil
	if kind != 0 || e.Same != "" || e.Apart {
		return e, "", nil
	}

	r.left = e.Size
	if h.Holes {
		r.spans, r.left = spansOf(h.Data, e.Size)
		if r.left < 0 {
			r.left = 0
			return bad("%.80q has data where there can be none", e.Name)
		}
	}
	return e, "", nil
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

// spansOf returns the parts of a file that have data, and their total size n. data has their
// offsets and lengths. If these do not fit the size of the file, n is -1.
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
