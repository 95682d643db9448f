package workdir

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// pack writes the files of a snapshot as a tree. It returns a *beingWrittenError if they have
// changed by the time it finishes. New files don't count as a change. Nor does replacing a
// checkpoint's only file, because the file that pack has open is still intact.
func (c checkpointFiles) pack(to io.Writer, s snapshot) error {
	w := filetree.NewWriter(to)
	links := filetree.Links{}
	for _, f := range s.files {
		if err := c.packEntry(w, links, f); err != nil {
			return err
		}
	}

	if len(s.files) > 1 && slices.ContainsFunc(s.files, c.hasChanged) {
		return &beingWrittenError{}
	}
	return w.Close()
}

func (c checkpointFiles) hasChanged(scanned scannedFile) bool {
	now, err := c.state(scanned.name)
	return err != nil || !scanned.isBeginningOf(now)
}

func (c checkpointFiles) packEntry(w *filetree.Writer, links filetree.Links, f scannedFile) error {
	e := &filetree.Entry{Name: f.name, Mode: f.Mode & (fs.ModeType | fs.ModePerm), ModTime: f.info.ModTime(), Target: filepath.ToSlash(f.target)}
	if e.Mode.IsRegular() {
		e.Size = f.Size
		e.Same = links.First(f.info, f.name)
	}

	if e.Mode.IsRegular() && e.Same == "" {
		return c.packFile(w, e, f)
	}
	return w.Add(e)
}

// packFile adds a regular file to the tree. It returns a *beingWrittenError unless the file matches
// scanned both before and after it is read.
func (c checkpointFiles) packFile(w *filetree.Writer, e *filetree.Entry, scanned scannedFile) error {
	torn := &beingWrittenError{e.Name}

	f, before, err := c.open(e.Name)
	if errors.Is(err, fs.ErrNotExist) {
		return torn
	}
	if err != nil {
		return err
	}
	defer f.Close()

	if !scanned.isBeginningOf(before) {
		return torn
	}

	isShorter, err := w.File(e, f)
	if err != nil {
		return err
	}

	after, err := stateOf(f, e.Name)
	if err != nil {
		return err
	}
	if isShorter || after.isOpen || !scanned.isBeginningOf(after) {
		return torn
	}
	return nil
}

// piped calls read with the bytes that write produces, running both concurrently. An error from
// write is passed on to read's reader.
func piped(write func(io.Writer) error, read func(io.Reader) error) error {
	var writing sync.WaitGroup
	defer writing.Wait()

	r, w := io.Pipe()
	defer r.CloseWithError(os.ErrClosed)

	writing.Go(func() {
		buffered := bufio.NewWriterSize(w, 256<<10)
		err := write(buffered)
		if err == nil {
			err = buffered.Flush()
		}
		w.CloseWithError(err)
	})
	return read(r)
}
