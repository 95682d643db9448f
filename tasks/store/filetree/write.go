package filetree

import (
	"bytes"
	"encoding/binary"
	"io"
	"io/fs"
	"os"
	"runtime"
	"time"

	"github.com/scagent/scagent/tasks"
)

// Entry is a file, directory or link in a tree.
type Entry struct {
	Name    string      // slash-separated, relative; any bytes but NUL
	Mode    fs.FileMode // permissions, and the type of a directory or symbolic link
	ModTime time.Time
	Target  string // the target of a symbolic link
	Same    string // for a hard link, the name of an earlier file in the tree
	Size    int64  // the size of a regular file
	Apart   bool   // the file's content is sent separately, not in the tree
	Change  Change // whether the task changed this file or link; only in a task's outputs
	// Input describes a Changed file as it was when it was sent to the task. Its Sum may be empty.
	// It is nil in a project's result, and in old stored results.
	Input *Former

	// NoPermissions says that the entry comes from a system without permission bits. ModeWith then
	// applies the receiver's umask.
	NoPermissions bool
}

// Change says whether a task has changed a file.
type Change uint8

// The values of Change. They are stored in trees as these numbers.
const (
	ChangeUnknown Change = 0 // the worker has not compared the file
	Unchanged     Change = 1 // it is an input, with the content and mode that were sent
	Changed       Change = 2 // the task has changed it, or may have created it

	Made    Change = 5 // the task created it; no input had that name
	Missing Change = 6 // comes with a note, and says that no file has matched the pattern in Entry.Name
	Partial Change = 7 // comes with a note, and says that the tree lacks some changes of a failed task
)

// head is the encoded form of an entry without its data. Fields are appended, never removed.
type head struct {
	_struct bool `codec:",toarray"` //lint:ignore U1000 msgpack reads the tag

	Name, Target, Same string
	Mode               uint32 // as io/fs.FileMode
	Seconds            int64  // Unix time
	Nanoseconds        int64
	Size               int64
	Apart              bool
	Holes              bool    // the content is only the parts of the file that Data lists
	Data               []int64 // offset and length of each part in turn
	Note               string  // if not empty, this head is a note about an omitted file, not an entry
	Change             Change
}

// longHead is the head of an entry that has an Input. Other entries keep the short form, so that
// their encoding stays the same.
type longHead struct {
	_struct bool `codec:",toarray"` //lint:ignore U1000 msgpack reads the tag

	head
	InputMode uint32
	InputSize int64
	InputSum  string
	HasInput  bool
}

const maxHeadBytes = 1 << 20

// Writer writes a tree.
type Writer struct {
	w   io.Writer
	buf []byte
}

// bufBytes is the size of the buffer for copying files.
const bufBytes = 64 << 10

// NewWriter returns a Writer that writes to w, which should be buffered.
func NewWriter(w io.Writer) *Writer { return &Writer{w: w, buf: make([]byte, bufBytes)} }

// Close ends the tree. It does not close the underlying writer.
func (w *Writer) Close() error {
	_, err := w.w.Write([]byte{0})
	return err
}

func (e *Entry) head() *head {
	return &head{
		Name:        e.Name,
		Target:      e.Target,
		Same:        e.Same,
		Mode:        e.headMode(runtime.GOOS),
		Seconds:     e.ModTime.Unix(),
		Nanoseconds: int64(e.ModTime.Nanosecond()),
		Size:        e.Size,
		Apart:       e.Apart,
		Change:      e.Change,
	}
}

func (w *Writer) head(h *head) error { return w.headWith(h, nil) }

func (w *Writer) headWith(h *head, input *Former) error {
	var encoded any = h
	if input != nil {
		encoded = &longHead{head: *h, InputMode: uint32(input.Mode), InputSize: input.Size, InputSum: input.Sum, HasInput: true}
	}

	b, err := tasks.PackUTC(encoded)
	if err != nil {
		return err
	}

	length := binary.AppendUvarint(w.buf[:0], uint64(len(b)))
	_, err = w.w.Write(append(length, b...))
	return err
}

// Add adds an entry without content: a directory, a link, or a file whose content is sent
// separately.
func (w *Writer) Add(e *Entry) error { return w.headWith(e.head(), e.Input) }

// Note adds a note on a file that was left out.
func (w *Writer) Note(text string) error { return w.NoteOn(&Entry{}, text) }

// NoteOn adds a note like Note, and attaches e's Name and Change to it. Reader.Next returns them
// with the note.
func (w *Writer) NoteOn(e *Entry, text string) error {
	return w.head(&head{Note: text, Name: e.Name, Change: e.Change})
}

// Bytes adds a file with the given content, and sets e.Size to its length.
func (w *Writer) Bytes(e *Entry, content []byte) error {
	e.Size = int64(len(content))
	if err := w.Add(e); err != nil {
		return err
	}

	_, err := w.w.Write(content)
	return err
}

// NotePartial adds a note, marked as Partial, which says that the tree lacks some of a failed
// task's changes.
func (w *Writer) NotePartial() error {
	return w.NoteOn(&Entry{Change: Partial}, "only some of the task's changes were kept")
}

// OnlyPartialNote returns a tree that contains nothing but a note, marked as Partial, which says why
// a failed task's changes are missing.
func OnlyPartialNote(text string) []byte {
	var packed bytes.Buffer
	w := NewWriter(&packed) // writing to a buffer can't fail
	w.NoteOn(&Entry{Change: Partial}, text)
	w.Close()
	return packed.Bytes()
}

// File adds a file of e.Size bytes with the content of f. If f has grown since, the extra bytes are
// left out. If it has shrunk, File pads it with zeros and returns true for changed.
func (w *Writer) File(e *Entry, f *os.File) (changed bool, err error) {
	l := LayoutOf(f, e.Size)
	if err := w.headWithLayout(e, l); err != nil {
		return false, err
	}
	return l.Copy(w.w, f, w.buf)
}

func (w *Writer) headWithLayout(e *Entry, l Layout) error {
	h := e.head()
	h.Size = l.Size
	h.Holes = l.HasHoles
	h.Data = l.Ranges
	return w.headWith(h, e.Input)
}

// writeOnly hides the ReadFrom method of a writer, since ReadFrom would allocate a buffer of its own.
type writeOnly struct{ io.Writer }

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// span is a part of a file.
type span struct{ at, n int64 }

// maxSpans keeps the head of a file below maxHeadBytes.
const maxSpans = 10_000

// joinSpans joins spans that are near each other until there are at most maxSpans.
func joinSpans(spans []span) []span {
	for near := int64(64 << 10); len(spans) > maxSpans; near *= 2 {
		joined := spans[:1]
		for _, s := range spans[1:] {
			last := &joined[len(joined)-1]
			gap := s.at - (last.at + last.n)
			if gap < near {
				last.n = s.at + s.n - last.at
			} else {
				joined = append(joined, s)
			}
		}
		spans = joined
	}
	return spans
}
