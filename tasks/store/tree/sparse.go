package tree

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

// unreadSpans returns the parts with data of an unread file, and its size. It returns nil unless r is a file with holes.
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

// CopyBytes returns how many bytes CopySparse writes for an unread reader of the given size.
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

// CopySparse is io.Copy from an unread reader to an empty file. It keeps the holes of a file.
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
