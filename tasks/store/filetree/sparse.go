package filetree

import (
	"io"
	"os"
)

// openFile is an *os.File, or a type that embeds one.
type openFile interface {
	io.Seeker
	io.ReaderAt
	Stat() (os.FileInfo, error)
}

// unreadSpans returns the parts of a sparse file that contain data, and the file's size. r must be
// at its start, and is left there. If r is not a file with holes, spans is nil.
func unreadSpans(r io.Reader) (spans []span, size int64) {
	f, isFile := r.(openFile)
	if !isFile {
		return nil, 0
	}
	st, err := f.Stat()
	if err != nil || !HasHoles(st) {
		return nil, 0
	}

	defer f.Seek(0, io.SeekStart)
	return dataSpans(f, st.Size()), st.Size()
}

// CopyBytes returns how many bytes CopySparse would write for from, which has the given size and
// must be at its start. That is less than size if from is a file with holes.
func CopyBytes(from io.Reader, size int64) (n int64) {
	spans, _ := unreadSpans(from)
	if spans == nil {
		return size
	}

	for _, s := range spans {
		n += s.n
	}
	return n
}

// CopySparse copies from, which must be at its start, to the empty file to. Unlike io.Copy, it
// preserves the holes of a sparse file.
func CopySparse(to *os.File, from io.Reader) (int64, error) {
	spans, size := unreadSpans(from)
	if spans == nil {
		return io.Copy(to, from)
	}

	for _, s := range spans {
		data := io.NewSectionReader(from.(openFile), s.at, s.n)
		if _, err := io.CopyN(io.NewOffsetWriter(to, s.at), data, s.n); err != nil {
			return 0, err
		}
	}
	return size, to.Truncate(size)
}

// Layout says which ranges of a file contain data.
type Layout struct {
	Size     int64
	HasHoles bool
	Ranges   []int64 // with HasHoles, the offset and the length of each range in turn
}

// LayoutOf returns the layout of the first size bytes of f.
func LayoutOf(f *os.File, size int64) Layout { return layoutOf(dataSpans(f, size), size) }

func layoutOf(spans []span, size int64) Layout {
	l := Layout{Size: size, HasHoles: spans != nil}
	for _, s := range spans {
		l.Ranges = append(l.Ranges, s.at, s.n)
	}
	return l
}

func (l Layout) spans() (_ []span, bytes int64) {
	if !l.HasHoles {
		return []span{{at: 0, n: l.Size}}, l.Size
	}
	return spansOf(l.Ranges, l.Size)
}

// Bytes returns the size of the data.
func (l Layout) Bytes() int64 {
	_, n := l.spans()
	return n
}

// Copy writes the data of f through buf. If f has shrunk, it pads the data with zeros.
func (l Layout) Copy(to io.Writer, f io.ReaderAt, buf []byte) (isPadded bool, _ error) {
	spans, _ := l.spans()
	for _, s := range spans {
		n, err := io.CopyBuffer(writeOnly{to}, io.NewSectionReader(f, s.at, s.n), buf)
		if err == nil && n < s.n {
			isPadded = true
			_, err = io.CopyN(to, zeros{}, s.n-n)
		}
		if err != nil {
			return isPadded, err
		}
	}
	return isPadded, nil
}
