package filetree

import (
	"io"
	"os"
	"sort"
)

// Stream reads the tree that a manifest describes. A Reader of a Stream uses the manifest instead,
// so it reads only the data that its caller asks for. A Stream is not safe for concurrent use.
type Stream struct {
	*io.SectionReader

	manifest func() (*Manifest, error)
	open     func(Member) (*os.File, error)

	member int // the index of the member that file belongs to
	file   *os.File
}

// NewStream returns a Stream for a tree of the given size. It calls manifest and open only once it
// needs their results. Both must be safe for concurrent use.
func NewStream(size int64, manifest func() (*Manifest, error), open func(Member) (*os.File, error)) *Stream {
	s := &Stream{manifest: manifest, open: open}
	s.SectionReader = io.NewSectionReader(streamData{s}, 0, size)
	return s
}

// Close closes the member that is open.
func (s *Stream) Close() error {
	if s.file != nil {
		s.file.Close()
		s.file = nil
	}
	return nil
}

// described is a source of a Reader that has a manifest.
type described interface {
	entries() (*Stream, []Listed, error)
}

func (s *Stream) entries() (*Stream, []Listed, error) {
	m, err := s.manifest()
	if err != nil {
		return nil, nil, err
	}
	return s, m.Entries, nil
}

// fileOf returns the file of e's member, which stays open until the next call.
func (s *Stream) fileOf(e *Listed) (*os.File, error) {
	if s.file != nil && s.member == e.Member {
		return s.file, nil
	}

	m, err := s.manifest()
	if err != nil {
		return nil, err
	}

	s.Close()
	s.member = e.Member
	s.file, err = s.open(m.Members[e.Member])
	return s.file, err
}

// readData reads the data of e, beginning left bytes before its end.
func (s *Stream) readData(p []byte, e *Listed, left int64) (int, error) {
	f, err := s.fileOf(e)
	if err != nil {
		return 0, err
	}

	n, err := f.ReadAt(p[:min(int64(len(p)), left)], e.Offset+e.DataBytes-left)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// copyData writes the data of e to a file, without passing it through this process if the system
// allows that. Unlike the other methods, it may be called concurrently.
func (s *Stream) copyData(to *os.File, e *Listed) error {
	m, err := s.manifest()
	if err != nil {
		return err
	}

	from, err := s.open(m.Members[e.Member])
	if err != nil {
		return err
	}
	defer from.Close()

	if _, err := from.Seek(e.Offset, io.SeekStart); err != nil {
		return err
	}

	_, err = io.CopyN(to, from, e.DataBytes)
	return err
}

// entryAt returns the index of the entry that contains an offset of the tree.
func entryAt(entries []Listed, at int64) int {
	return sort.Search(len(entries), func(i int) bool { return entries[i].End > at })
}

// streamData is the io.ReaderAt of a Stream.
type streamData struct{ s *Stream }

func (d streamData) ReadAt(p []byte, at int64) (done int, _ error) {
	_, entries, err := d.s.entries()

	for i := entryAt(entries, at); err == nil && done < len(p); {
		if i == len(entries) {
			p[done] = 0 // the end of the tree, after which the SectionReader reads nothing
			return done + 1, nil
		}

		var n int
		e := &entries[i]
		if inHead := at - e.At; inHead < int64(len(e.Encoded)) {
			n = copy(p[done:], e.Encoded[inHead:])
		} else {
			n, err = d.s.readData(p[done:], e, e.End-at)
		}

		done += n
		if at += int64(n); at == e.End {
			i++
		}
	}
	return done, err
}

// describedExtract is the result of Extract for a Stream.
type describedExtract struct {
	io.Reader
	from    described
	extents []Extent
}

func (x describedExtract) entries() (*Stream, []Listed, error) {
	s, all, err := x.from.entries()

	var chosen []Listed
	for _, extent := range x.extents {
		if i := entryAt(all, extent.At); i < len(all) {
			chosen = append(chosen, all[i])
		}
	}
	return s, chosen, err
}

// nextListed takes the place of nextInTree for a source with a manifest.
func (r *Reader) nextListed() (h Head, err error) {
	if r.stream == nil {
		if r.stream, r.listed, err = r.described.entries(); err != nil {
			return h, err
		}
	}
	if len(r.listed) == 0 {
		return h, io.EOF
	}

	r.current = &r.listed[0]
	r.listed = r.listed[1:]
	r.extent = r.current.Extent
	return r.current.Head, nil
}

// Sum returns the sum of the file that Next returned last, if the source has a manifest and the
// file has data. It then needn't be read.
func (r *Reader) Sum() (_ Sum, isKnown bool) {
	if r.current == nil || r.current.DataBytes == 0 {
		return Sum{}, false
	}
	return r.current.Sum, true
}
