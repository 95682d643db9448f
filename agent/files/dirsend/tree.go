// Package dirsend reads a listed directory, and sends it to the agent. Projects and -in directories
// both take this way.
//
// A small directory becomes a plain tree. A larger one becomes a manifest, whose files lie in packs
// (see filetree.Manifest). A Record remembers the hash of each pack along with the state of its
// files. So an unchanged file costs only the stat that has listed it, and an edit costs one pack.
package dirsend

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// File is a file, directory or link of a tree.
type File struct {
	filetree.Entry

	// These fields describe the data of a regular file. They are empty for an entry without data.
	Source  string        // the path to read it from
	Stamp   changes.Stamp // the state of Source when it was listed
	Content []byte        // if not nil, used instead of Source
	Shown   string        // its name in warnings
	IfGone  Reaction      // applies if Source was removed after it was listed
}

// Reaction says what a file's disappearance means for its tree.
type Reaction uint8

// The reactions.
const (
	Skip Reaction = iota
	Warn
	Fail
)

// Tree is a listed directory.
type Tree struct {
	Files []File
	// ListedAt is a time, by the file system's clock, from before the files were listed.
	ListedAt time.Time
	// CheckInPlace is called for a Source that is gone or was replaced. It returns an error if that has
	// happened to the whole directory.
	CheckInPlace func(source string) error
}

// NewTree returns an empty tree, and a packer that lists files in it.
func NewTree() (*Tree, *filetree.Packer) {
	t := &Tree{ListedAt: time.Now().Add(-changes.Tick), CheckInPlace: func(string) error { return nil }}
	return t, filetree.NewLister(func(e *filetree.Entry, path string, st fs.FileInfo) { t.Files = append(t.Files, fileOf(e, path, st)) })
}

func fileOf(e *filetree.Entry, path string, st fs.FileInfo) File {
	f := File{Entry: *e, Source: path, Shown: path}
	if path != "" {
		f.Stamp = changes.StampOf(st)
		if filetree.Linked(st) { // the entries for its other names refer to this one
			f.IfGone = Fail
		}
	}
	return f
}

// reading is one pass over some files of a tree.
type reading struct {
	*Tree
	notes       []string
	isUnsettled bool // a file wasn't as listed, or was open for writing
}

// Write writes the tree as one stream. It returns warnings about files that changed while they
// were being read.
func (t *Tree) Write(to io.Writer) (notes []string, err error) {
	buffered := bufio.NewWriterSize(to, bufferBytes)
	w := filetree.NewWriter(buffered)
	r := &reading{Tree: t}

	for _, f := range t.Files {
		switch {
		case f.Content != nil:
			err = w.Bytes(&f.Entry, f.Content)
		case f.Source != "":
			err = r.read(&f, func(from *os.File, size int64) (bool, error) {
				f.Size = size
				return w.File(&f.Entry, from)
			})
		default:
			err = w.Add(&f.Entry)
		}
		if err != nil {
			return nil, err
		}
	}
	return r.notes, cmp.Or(w.Close(), buffered.Flush())
}

const bufferBytes = 256 << 10

// read opens a file's source, and passes it to use with its current size. It doesn't call use if
// the file is gone.
func (r *reading) read(f *File, use func(from *os.File, size int64) (isPadded bool, _ error)) error {
	from, err := os.OpenFile(f.Source, os.O_RDONLY|syscall.O_NONBLOCK, 0) // don't block if a pipe has replaced it
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return r.skip(f, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; hint: make it readable, or leave it out with -exclude", err)
	case err != nil:
		return err
	}
	defer from.Close()

	info, err := from.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s was replaced while it was being read", f.Shown)
	}

	now := changes.StampOf(info)
	if !f.Stamp.LooksLikeSameFile(now) {
		if err := r.CheckInPlace(f.Source); err != nil {
			return err
		}
	}
	if !f.Stamp.IsSameVersion(now) || fsutil.HasWriter(from) {
		r.isUnsettled = true
	}

	isPadded, err := use(from, info.Size())
	if isPadded || filetree.WrittenSince(from, info) {
		r.isUnsettled = true
		r.notes = append(r.notes, filetree.ChangedText(f.Shown))
	}
	return err
}

// skip handles a file that is gone. gone is the error of opening it.
func (r *reading) skip(f *File, gone error) error {
	r.isUnsettled = true
	if err := r.CheckInPlace(f.Source); err != nil {
		return err
	}

	switch f.IfGone {
	case Warn:
		r.notes = append(r.notes, filetree.ChangedText(f.Shown))
	case Fail:
		return gone
	}
	return nil
}
