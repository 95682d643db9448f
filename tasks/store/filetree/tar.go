package filetree

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"time"

	"github.com/scagent/scagent/tasks"
)

// FromTar converts a tar archive, which may be compressed with gzip, to a tree. It rejects an
// archive that is incomplete, or that has an entry that a worker could not unpack.
func FromTar(to io.Writer, from io.Reader) error {
	plain, err := decompress(from)
	if err != nil {
		return explainTar(err)
	}

	buffered := bufio.NewWriterSize(to, bufBytes)
	w := NewWriter(buffered)
	if err := w.addTar(tar.NewReader(endless{plain})); err != nil {
		return explainTar(err)
	}

	// Reading the rest also verifies the gzip checksum.
	if _, err := io.Copy(padding{}, plain); err != nil {
		return explainTar(err)
	}

	if err := w.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}

func decompress(from io.Reader) (io.Reader, error) {
	r := bufio.NewReaderSize(from, bufBytes)
	if magic, _ := r.Peek(2); string(magic) == "\x1f\x8b" { // a shorter input is an incomplete archive
		return gzip.NewReader(r)
	}
	return r, nil
}

func explainTar(err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("it is truncated: expected a complete tar archive, plain or gzipped")
	case errors.Is(err, tar.ErrHeader):
		return errors.New("it has an invalid header: expected a tar archive, plain or gzipped")
	}
	return err
}

// endless turns the end of its input into an error. Package tar would accept an archive that is cut between two entries.
type endless struct{ io.Reader }

func (r endless) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// padding is an io.Writer that accepts only the zeros that may follow an archive.
type padding struct{}

func (padding) Write(p []byte) (int, error) {
	if len(bytes.TrimLeft(p, "\x00")) > 0 {
		return 0, errors.New("it has extra data after its end: expected a single archive")
	}
	return len(p), nil
}

// addTar adds the entries of an archive.
func (w *Writer) addTar(archive *tar.Reader) error {
	seen := entryTypes{}
	for {
		h, err := archive.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		// Python's tarfile names the top "/" for an empty arcname.
		isTop := h.Typeflag == tar.TypeDir && path.Join(".", h.Name) == "."
		if isTop || h.Typeflag == tar.TypeXGlobalHeader { // git archive writes the latter
			continue
		}

		e, err := entryOf(h)
		if err != nil {
			return err
		}
		if err := seen.add(e); err != nil {
			return err
		}

		head := e.head()
		head.Mode = uint32(e.Mode) // the modes of an archive do not depend on this system
		if err := w.head(head); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(writeOnly{w.w}, archive, w.buf); err != nil {
			return err
		}
	}
}

func entryOf(h *tar.Header) (*Entry, error) {
	e := &Entry{Name: path.Clean(h.Name), Mode: fs.FileMode(h.Mode).Perm(), ModTime: h.ModTime}

	switch h.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse:
		e.Size = h.Size
	case tar.TypeDir:
		e.Mode |= fs.ModeDir
	case tar.TypeLink:
		e.Same = path.Clean(h.Linkname)
	case tar.TypeSymlink:
		if n := len(h.Linkname); n == 0 || n > tasks.MaxNameBytes {
			return nil, fmt.Errorf("the target of the symbolic link %.200q is %d bytes long: expected 1 to %d", h.Name, n, tasks.MaxNameBytes)
		}
		e.Mode |= fs.ModeSymlink
		e.Target = h.Linkname
	default:
		kind := cmp.Or(kinds[h.FileInfo().Mode().Type()], "not a file, a directory or a link")
		return nil, fmt.Errorf("%.200q is %s; hint: leave it out", h.Name, kind)
	}
	return e, nil
}

// entryTypes maps the cleaned name of each entry seen so far, and of each directory above one, to
// its file type.
type entryTypes map[string]fs.FileMode

// add records an entry. It rejects one that is outside of the directory, or that contradicts an earlier one.
func (seen entryTypes) add(e *Entry) error {
	if err := tasks.CheckRemotePath(e.Name); err != nil {
		return err
	}

	name := path.Clean(e.Name)
	earlier, taken := seen[name]
	if bothDirs := earlier.IsDir() && e.Mode.IsDir(); taken && !bothDirs {
		return fmt.Errorf("%.200q appears twice in the archive", name)
	}

	if e.Same != "" {
		if target, known := seen[path.Clean(e.Same)]; !known || !target.IsRegular() {
			return fmt.Errorf("%.200q is a hard link to %.200q, which isn't an earlier file in the archive", name, e.Same)
		}
	}

	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if above, known := seen[dir]; known && !above.IsDir() {
			return fmt.Errorf("%.200q is inside %.200q, which isn't a directory; hint: leave out one of them", name, dir)
		}
		seen[dir] = fs.ModeDir
	}

	seen[name] = e.Mode.Type()
	return nil
}

// TarWriter writes entries as a tar archive. The entries come from workers, so it rejects names and
// links that lead outside the directory.
type TarWriter struct {
	w    *tar.Writer
	seen entryTypes
}

// NewTarWriter returns a TarWriter that writes to w.
func NewTarWriter(w io.Writer) *TarWriter { return &TarWriter{w: tar.NewWriter(w), seen: entryTypes{}} }

// Add adds an entry. It reads content only for a regular file.
func (t *TarWriter) Add(e *Entry, content io.Reader) error {
	if err := t.seen.add(e); err != nil {
		return err
	}

	// Package tar would round the time, possibly into the future.
	h := &tar.Header{Name: path.Clean(e.Name), Mode: int64(e.Mode.Perm()), ModTime: e.ModTime.Truncate(time.Second)}
	switch {
	case e.Same != "":
		h.Typeflag = tar.TypeLink
		h.Linkname = path.Clean(e.Same)
	case e.Mode.IsDir():
		h.Typeflag = tar.TypeDir
		h.Name += "/"
	case e.Mode.IsRegular():
		h.Typeflag = tar.TypeReg
		h.Size = e.Size
	case LeadsInside(h.Name, e.Target):
		h.Typeflag = tar.TypeSymlink
		h.Linkname = e.Target
	default:
		return fmt.Errorf("%.200q is a symbolic link to %.200q, which is outside the directory", e.Name, e.Target)
	}

	if err := t.w.WriteHeader(h); err != nil {
		return err
	}
	_, err := io.CopyN(t.w, content, h.Size)
	return err
}

// Close ends the archive. It does not close the underlying writer.
func (t *TarWriter) Close() error { return t.w.Close() }
