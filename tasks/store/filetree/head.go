package filetree

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// Head is the decoded header that precedes an entry's data in a tree. It describes an entry, a note
// or a Former.
type Head struct {
	Entry
	Note   string
	Former *Former

	// DataBytes is how many bytes follow the head. That is less than Size for a file with holes.
	DataBytes int64

	spans []span // the parts of the file that have data; nil if it has no holes
}

func badTree(format string, a ...any) error {
	return fmt.Errorf("%w: %s", ErrBad, fmt.Sprintf(format, a...))
}

// ReadHead returns the bytes of the next head, including its length prefix. It reuses buf if that
// is large enough. It returns io.EOF at the end of the tree.
//
// Each entry of a tree has three parts: the length of its head as a uvarint, the head, and the data
// of a file. The head is the struct head encoded with msgpack. A length of 0 ends the tree. This is
// smaller than a tar archive, whose headers are several times as large as small files when they
// carry times in nanoseconds.
func ReadHead(r *bufio.Reader, buf []byte) ([]byte, error) {
	n, err := binary.ReadUvarint(r)
	switch {
	case err != nil:
		return nil, badTree("it has no end")
	case n == 0:
		return nil, io.EOF
	case n > maxHeadBytes:
		return nil, badTree("an entry has a head of %d bytes", n)
	}

	length := binary.AppendUvarint(buf[:0], n)
	encoded := slices.Grow(length, int(n))[:len(length)+int(n)]
	if _, err := io.ReadFull(r, encoded[len(length):]); err != nil {
		return nil, badTree("it has no end")
	}
	return encoded, nil
}

// ParseHead decodes the result of ReadHead. It checks names with tasks.CheckRemotePath.
func ParseHead(encoded []byte) (Head, error) {
	_, lengthBytes := binary.Uvarint(encoded)

	var h longHead
	if err := tasks.Unpack(encoded[lengthBytes:], &h); err != nil {
		return Head{}, badTree("%v", err)
	}

	if f := h.former(); f != nil {
		return Head{Former: f}, nil
	}
	if h.Note != "" {
		return Head{Entry: Entry{Name: h.Name, Change: h.Change}, Note: h.Note}, nil
	}

	parsed := Head{Entry: h.entry()}
	if err := parsed.check(); err != nil {
		return Head{}, err
	}
	if !parsed.Mode.IsRegular() || parsed.Same != "" || parsed.Apart {
		return parsed, nil
	}

	parsed.DataBytes = parsed.Size
	if h.Holes {
		parsed.spans, parsed.DataBytes = spansOf(h.Data, parsed.Size)
	}
	if parsed.DataBytes < 0 {
		return Head{}, badTree("%.80q has data where there can be none", parsed.Name)
	}
	return parsed, nil
}

func (h *longHead) entry() Entry {
	e := Entry{
		Name:    h.Name,
		Target:  h.Target,
		Same:    h.Same,
		Mode:    fs.FileMode(h.Mode) & (fs.ModeType | fs.ModePerm),
		ModTime: time.Unix(h.Seconds, h.Nanoseconds),
		Size:    h.Size,
		Apart:   h.Apart,
		Change:  h.Change,

		NoPermissions: h.Mode&noPermissions != 0,
	}
	if h.HasInput {
		e.Input = &Former{Name: h.Name, Mode: fs.FileMode(h.InputMode), Size: h.InputSize, Sum: h.InputSum}
	}
	return e
}

func (e *Entry) check() error {
	if err := tasks.CheckRemotePath(e.Name); err != nil {
		return badTree("%v", err)
	}

	switch kind := e.Mode.Type(); {
	case kind != 0 && kind != fs.ModeDir && kind != fs.ModeSymlink:
		return badTree("%.80q has the mode %s", e.Name, e.Mode)
	case e.Size < 0:
		return badTree("%.80q has %d bytes", e.Name, e.Size)
	case e.Same != "":
		if err := tasks.CheckRemotePath(e.Same); err != nil {
			return badTree("%v", err)
		}
	}
	return nil
}
