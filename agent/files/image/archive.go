package image

import (
	"archive/tar"
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

const (
	gzipMagic = "\x1f\x8b"
	// maxLinks limits a chain of links in an archive.
	maxLinks = 8
)

var errNoImage = errors.New("not an image: expected an archive from docker save or podman save (plain or gzip), or an OCI layout")

// files gives access to the files of an image in a directory or an archive. It is safe for
// concurrent use.
type files interface {
	// open returns an error that wraps fs.ErrNotExist for a missing file.
	open(name string) (r io.ReadCloser, size int64, err error)
	io.Closer
}

// openFiles opens an image in a directory or an archive.
func openFiles(ctx context.Context, file string) (origin, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}

	var from files = directory(file)
	if !info.IsDir() {
		if from, err = openArchive(ctx, file); err != nil {
			return nil, err
		}
	}

	switch {
	case exists(from, indexFile):
		return &layout{from}, nil
	case exists(from, savedFile):
		return &saved{files: from, paths: map[string]string{}}, nil
	}
	from.Close()
	return nil, errNoImage
}

func exists(in files, name string) bool {
	r, _, err := in.open(name)
	if err == nil {
		r.Close()
	}
	return err == nil
}

// directory is the path of an unpacked image.
type directory string

func (d directory) open(name string) (io.ReadCloser, int64, error) {
	if !filepath.IsLocal(name) {
		return nil, 0, lacks(name)
	}

	f, err := os.Open(filepath.Join(string(d), name))
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}

func (directory) Close() error { return nil }

func lacks(name string) error {
	return fmt.Errorf("the image is incomplete: %.100q: %w; hint: save the image again", name, fs.ErrNotExist)
}

// archive is a tar file with the positions of its members.
type archive struct {
	file      *os.File
	temporary bool // Close removes the file
	members   map[string]member
}

type member struct {
	offset, size int64
	link         string // the name of another member; empty for a regular file
}

func openArchive(ctx context.Context, file string) (*archive, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}

	a := &archive{file: f, members: map[string]member{}}
	err = a.makeSeekable(ctx)
	if err == nil {
		err = a.list()
	}
	if err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

// makeSeekable replaces a pipe or a compressed file by a plain temporary copy.
func (a *archive) makeSeekable(ctx context.Context) error {
	original := a.file
	buffered := bufio.NewReader(original)
	magic, _ := buffered.Peek(len(gzipMagic)) // list will reject a file that is too short
	isCompressed := string(magic) == gzipMagic
	if !isCompressed {
		if _, err := original.Seek(0, io.SeekStart); err == nil {
			return nil
		}
	}

	plain, err := os.CreateTemp("", "scagent-image-")
	if err != nil {
		return err
	}
	defer original.Close()
	a.file = plain
	a.temporary = os.Remove(plain.Name()) != nil // Windows cannot remove an open file

	stop := context.AfterFunc(ctx, func() { original.Close() })
	defer stop()

	var r io.Reader = buffered
	if isCompressed {
		if r, err = gzip.NewReader(buffered); err != nil {
			return errNoImage
		}
	}

	_, err = io.Copy(plain, r)
	var ofFile *fs.PathError
	switch {
	case errors.As(err, &ofFile) && ofFile.Path == plain.Name():
		return fmt.Errorf("can't unpack it in %s: %w; hint: set TMPDIR to a directory with more space", os.TempDir(), ofFile.Err)
	case err != nil:
		return damagedArchive(err)
	}
	_, err = plain.Seek(0, io.SeekStart)
	return err
}

func damagedArchive(err error) error {
	return fmt.Errorf("the archive is damaged or incomplete (%w); hint: save the image again", err)
}

// list finds the members.
func (a *archive) list() error {
	r := tar.NewReader(a.file)
	for isFirst := true; ; isFirst = false {
		header, err := r.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil && isFirst:
			return errNoImage
		case err != nil:
			return damagedArchive(err)
		}

		offset, err := a.file.Seek(0, io.SeekCurrent)
		if err != nil {
			return err
		}

		name := memberName(header.Name)
		switch header.Typeflag {
		case tar.TypeReg:
			a.members[name] = member{offset: offset, size: header.Size}
		case tar.TypeSymlink: // docker save stores duplicate layers as links
			a.members[name] = member{link: memberName(path.Join(path.Dir(name), header.Linkname))}
		case tar.TypeLink:
			a.members[name] = member{link: memberName(header.Linkname)}
		}
	}
}

func memberName(name string) string { return strings.TrimPrefix(path.Clean(name), "/") }

func (a *archive) open(name string) (io.ReadCloser, int64, error) {
	m, found := a.members[memberName(name)]
	for n := 0; m.link != "" && n < maxLinks; n++ {
		m, found = a.members[m.link]
	}

	if !found || m.link != "" {
		return nil, 0, lacks(name)
	}
	return io.NopCloser(io.NewSectionReader(a.file, m.offset, m.size)), m.size, nil
}

func (a *archive) Close() error {
	err := a.file.Close()
	if a.temporary {
		return os.Remove(a.file.Name())
	}
	return err
}
