package transfer

import (
	"io"
	"io/fs"
	"os"
	"sync/atomic"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// watchedFile is an open file that notices whether another program writes into it while it is read. A pipe or a terminal
// never counts as changed.
type watchedFile struct {
	file    *os.File
	content io.Reader   // reads from file
	opened  fs.FileInfo // nil if it isn't a regular file
	changed atomic.Bool
}

// watch begins to watch an open file.
func watch(f *os.File) *watchedFile {
	w := &watchedFile{file: f, content: WithLateEnd(f)}
	if st, err := f.Stat(); err == nil && st.Mode().IsRegular() {
		w.opened = st
	}
	return w
}

// openFile returns a function that opens and watches a file.
func openFile(path string) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		return watch(f), nil
	}
}

// Read checks the file for changes after every call, because a task may not read its standard input
// to the end.
func (w *watchedFile) Read(p []byte) (int, error) {
	n, err := w.content.Read(p)
	if w.opened != nil && filetree.WrittenSince(w.file, w.opened) {
		w.changed.Store(true)
	}
	return n, err
}

// Stat lets the upload announce the size.
func (w *watchedFile) Stat() (fs.FileInfo, error) { return w.file.Stat() }

func (w *watchedFile) Close() error { return w.file.Close() }

// warnIfChanged calls note if r is a watchedFile that has changed. what names the file.
func warnIfChanged(r io.Reader, what string, note func(string)) {
	if w, isWatched := r.(*watchedFile); isWatched && w.changed.Load() {
		note(filetree.ChangedText(what))
	}
}
