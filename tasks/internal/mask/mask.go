package mask

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"sync"
)

// Mark is the text that replaces a secret value.
const Mark = "***"

// minBytes is the length of the shortest value that is replaced. Shorter ones occur in any output.
const minBytes = 4

// Text returns s with each secret value replaced by Mark.
func Text(s string, secrets map[string]string) string {
	var masked strings.Builder
	w := NewWriter(&masked, secrets)
	io.WriteString(w, s) // a Builder never fails
	w.Flush()
	return masked.String()
}

// Writer replaces secret values in a stream, even if they span several writes. It is safe for
// concurrent use.
type Writer struct {
	values [][]byte // the longest first; constant

	mu   sync.Mutex // guards the fields below; held over writes, to keep their order
	to   io.Writer
	held []byte // the end of the stream, if it may be the beginning of a value
}

// NewWriter returns a Writer that replaces the values of secrets. The caller must call Flush at the end of the stream.
func NewWriter(to io.Writer, secrets map[string]string) *Writer {
	w := &Writer{to: to}
	for _, value := range secrets {
		w.add(value)
		for line := range strings.Lines(value) { // also mask each line, since shells join lines and errors quote just one
			w.add(line)
		}
	}

	slices.SortFunc(w.values, func(a, b []byte) int { return len(b) - len(a) })
	return w
}

func (w *Writer) add(value string) {
	value = strings.TrimSpace(value) // programs strip the newline of a token read from a file
	if len(value) >= minBytes {
		w.values = append(w.values, []byte(value))
	}
}

// Write masks p and passes it on. It holds back any trailing bytes that may be the start of a
// secret value.
func (w *Writer) Write(p []byte) (int, error) {
	if err := w.pass(p, true); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush passes on the bytes that Write has held back.
func (w *Writer) Flush() error { return w.pass(nil, false) }

func (w *Writer) pass(p []byte, moreFollows bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()

	rest := slices.Concat(w.held, p)
	masked := make([]byte, 0, len(rest))
	for len(rest) > 0 {
		if moreFollows && w.beginsLongerValue(rest) {
			break
		}

		if n := w.leadingValueBytes(rest); n > 0 {
			masked = append(masked, Mark...)
			rest = rest[n:]
		} else {
			masked = append(masked, rest[0])
			rest = rest[1:]
		}
	}
	w.held = rest

	if len(masked) == 0 {
		return nil
	}
	_, err := w.to.Write(masked)
	return err
}

// beginsLongerValue reports whether b is a proper prefix of a secret value.
func (w *Writer) beginsLongerValue(b []byte) bool {
	return slices.ContainsFunc(w.values, func(value []byte) bool { return len(value) > len(b) && bytes.HasPrefix(value, b) })
}

// leadingValueBytes returns the length of the longest value at the beginning of b, or 0.
func (w *Writer) leadingValueBytes(b []byte) int {
	for _, value := range w.values {
		if bytes.HasPrefix(b, value) {
			return len(value)
		}
	}
	return 0
}
