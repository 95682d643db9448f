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
