package filetree

import (
	"fmt"
	"io"
)

// CopyEntries copies the entries for which keep returns true from r to w. It does not close w. It
// returns an error if a kept entry is a hard link to a file that is left out, because the link has
// no content of its own.
func CopyEntries(w *Writer, r *Reader, keep func(name string) bool) error {
	for {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case note != "" || !keep(e.Name):
			continue
		case e.Same != "" && !keep(e.Same):
			return fmt.Errorf("%s is a hard link to %s, which is being replaced; hint: replace both", e.Name, e.Same)
		}

		if err := copyEntry(w, r, &e); err != nil {
			return err
		}
	}
}

// copyEntry adds the current entry of r, with its content.
func copyEntry(w *Writer, r *Reader, e *Entry) error {
	if err := w.headWithLayout(e, layoutOf(r.spans, e.Size)); err != nil {
		return err
	}
	_, err := io.CopyBuffer(writeOnly{w.w}, r, w.buf)
	return err
}
