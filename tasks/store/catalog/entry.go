package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strings"

	"github.com/scagent/scagent/tasks/store/listing"
)

// MaxBytes is the maximum size of an encoded catalog or listing.
const MaxBytes = 64 << 20

const (
	maxDepth       = 256
	maxNameBytes   = 255
	maxTargetBytes = 4095
)

// The kinds of entries.
const (
	kindFile   = 0
	kindDir    = 1
	kindNested = 2
	kindLink   = 3

	kindBits = 2
)

// ErrBad is the error for a malformed listing or catalog.
var ErrBad = errors.New("malformed snapshot")

// Content identifies the data of a file or a catalog, and says where it is stored in its section's
// packs. The zero value stands for empty data.
type Content struct {
	Sum  listing.Sum
	Size int64

	Pack       int // a key of Section.Packs
	At, Stored int64
}

// Entry is a file, a directory or a symbolic link.
type Entry struct {
	Name     string
	Mode     fs.FileMode // the type and the permissions
	Modified int64       // in Unix nanoseconds

	Target   string  // a symbolic link's target
	Content  Content // a file's data, or a nested directory's catalog
	Children []Entry // the entries of a directory that isn't nested, sorted by name
}

// IsNested reports whether the entries of a directory are in a catalog of their own.
func (e *Entry) IsNested() bool { return e.Mode.IsDir() && e.Content.Size > 0 }

func (e *Entry) kind() uint64 {
	switch {
	case e.IsNested():
		return kindNested
	case e.Mode.IsDir():
		return kindDir
	case e.Mode.IsRegular():
		return kindFile
	}
	return kindLink
}

// Encode returns the catalog of the entries of a directory.
func Encode(entries []Entry) []byte { return appendEntries(nil, entries) }

func appendEntries(b []byte, entries []Entry) []byte {
	b = binary.AppendUvarint(b, uint64(len(entries)))

	var previous int64
	for i := range entries {
		e := &entries[i]
		b = appendText(b, e.Name)
		b = binary.AppendUvarint(b, uint64(e.Mode.Perm())<<kindBits|e.kind())
		b = binary.AppendVarint(b, e.Modified-previous)
		previous = e.Modified

		switch e.kind() {
		case kindDir:
			b = appendEntries(b, e.Children)
		case kindLink:
			b = appendText(b, e.Target)
		default:
			b = appendContent(b, &e.Content)
		}
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendContent(b []byte, c *Content) []byte {
	b = binary.AppendUvarint(b, uint64(c.Size))
	if c.Size == 0 {
		return b
	}

	b = append(b, c.Sum[:]...)
	b = binary.AppendUvarint(b, uint64(c.Pack))
	b = binary.AppendUvarint(b, uint64(c.At))
	return binary.AppendUvarint(b, uint64(c.Stored))
}

// Decode parses a catalog. Each name in the result is a single path element, and is unique in its
// directory.
//
// A catalog is the number of its entries, followed by the entries in order of their names. A number
// is a uvarint, and a text is its length followed by its bytes. An entry has these fields:
//
//	name  a text
//	mode  the permissions times 4, plus the kind
//	time  a varint: the modification time in nanoseconds, minus the previous entry's
//	data  kind 0, a file: a content
//	      kind 1, a directory: its catalog, inline
//	      kind 2, a nested directory: the content that contains its catalog
//	      kind 3, a symbolic link: its target as a text
//
// A content starts with its size. Unless that is 0, its SHA-256 follows, and then the number of its
// pack, and its offset and length in that pack.
func Decode(b []byte) ([]Entry, error) {
	d := &decoder{rest: b}
	entries := d.entries(0)
	if len(d.rest) > 0 {
		d.fail("a catalog has bytes after its end")
	}
	if d.err != nil {
		return nil, d.err
	}
	return entries, nil
}

// decoder parses a catalog. After its first error, its methods return zero values.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) fail(format string, a ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrBad, fmt.Sprintf(format, a...))
	}
	d.rest = nil
}

func (d *decoder) entries(depth int) (entries []Entry) {
	if depth > maxDepth {
		d.fail("it has more than %d levels of directories", maxDepth)
	}

	var previous Entry
	for count := d.number(); count > 0 && d.err == nil; count-- {
		e := d.entry(previous.Modified, depth)
		if !isName(e.Name) || e.Name <= previous.Name {
			d.fail("the name %.80q is invalid or out of order", e.Name)
		}

		entries = append(entries, e)
		previous = e
	}
	return entries
}

func isName(name string) bool {
	return name != "." && name != ".." && !strings.ContainsAny(name, "/\x00")
}

func (d *decoder) entry(previousTime int64, depth int) Entry {
	e := Entry{Name: d.text(maxNameBytes)}
	mode := d.number()
	e.Mode = fs.FileMode(mode>>kindBits) & fs.ModePerm
	e.Modified = previousTime + d.signed()

	switch mode & (1<<kindBits - 1) {
	case kindFile:
		e.Content = d.content()
	case kindDir:
		e.Mode |= fs.ModeDir
		e.Children = d.entries(depth + 1)
	case kindNested:
		e.Mode |= fs.ModeDir
		e.Content = d.content()
		if e.Content.Size > MaxBytes {
			d.fail("the catalog of %.80q has %d bytes", e.Name, e.Content.Size)
		}
	case kindLink:
		e.Mode |= fs.ModeSymlink
		e.Target = d.text(maxTargetBytes)
	}
	return e
}

func (d *decoder) content() (c Content) {
	if c.Size = d.number(); c.Size == 0 {
		return c
	}

	copy(c.Sum[:], d.bytes(int64(len(c.Sum))))
	c.Pack = int(min(d.number(), math.MaxInt32))
	c.At = d.number()
	c.Stored = d.number()
	return c
}

func (d *decoder) number() int64 {
	const limit = 1 << 50 // so that sums do not overflow

	n, length := binary.Uvarint(d.rest)
	if length <= 0 || n > limit {
		d.fail("a number is missing or too large")
		return 0
	}

	d.rest = d.rest[length:]
	return int64(n)
}

func (d *decoder) signed() int64 {
	n, length := binary.Varint(d.rest)
	if length <= 0 {
		d.fail("a time is missing")
		return 0
	}

	d.rest = d.rest[length:]
	return n
}

func (d *decoder) text(maxBytes int64) string {
	size := d.number()
	if size == 0 || size > maxBytes {
		d.fail("a name has %d bytes", size)
	}
	return string(d.bytes(size))
}

func (d *decoder) bytes(size int64) (b []byte) {
	if size > int64(len(d.rest)) {
		d.fail("a catalog has no end")
		return nil
	}

	b, d.rest = d.rest[:size], d.rest[size:]
	return b
}
