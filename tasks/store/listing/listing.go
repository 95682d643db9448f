package listing

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// Sum is the SHA-256 of a content.
type Sum = filetree.Sum

// File describes one file's data within a blob: its position, its size and its hash.
type File struct {
	Name string // empty if the blob is not a tree
	chunk.Range
	Sum Sum
}

// FileOf describes an entry of a manifest whose data is at the given offset of a blob.
func FileOf(e *filetree.Listed, at int64) File {
	return File{Name: e.Name, Range: chunk.Range{At: at, Size: e.DataBytes}, Sum: e.Sum}
}

// Listing describes a plain blob by the hashes of the files in it.
type Listing struct {
	Files []File             // in ascending order of offset
	tree  *filetree.Manifest // nil if the blob is a single file
}

// OfFile returns the listing of a blob that counts as a single file. sum is zero if it is unknown.
func OfFile(size int64, sum Sum) *Listing {
	return &Listing{Files: []File{{Range: chunk.Range{Size: size}, Sum: sum}}}
}

// IsTree reports whether the blob is a tree rather than a single file.
func (l *Listing) IsTree() bool { return l.tree != nil }

// listingMark starts an encoded listing.
const listingMark = "\x01"

// Encode returns the listing of a blob, in the format that Read describes.
func Encode(ctx context.Context, blob *io.SectionReader) []byte {
	manifest, _ := filetree.Describe(ctx, blob) // a blob that is no tree has none
	return append([]byte(listingMark), manifest...)
}

// Read parses the listing of a blob of the given size. It consists of the byte 1 and, if the blob is a
// tree, its manifest with one unnamed member. The sender may put zero bytes before it while it is still
// hashing.
func Read(from io.Reader, size int64) (*Listing, error) {
	encoded, err := io.ReadAll(io.LimitReader(from, filetree.MaxManifestBytes))
	if err != nil {
		return nil, err
	}

	manifest, hasStart := bytes.CutPrefix(bytes.TrimLeft(encoded, chunk.Padding), []byte(listingMark))
	if !hasStart {
		return nil, fmt.Errorf("%w: the listing is incomplete", filetree.ErrBad)
	}
	if len(manifest) == 0 {
		return OfFile(size, Sum{}), nil
	}

	l := &Listing{}
	if l.tree, err = filetree.ParseManifest(manifest); err != nil {
		return nil, err
	}
	if l.tree.Size != size {
		return nil, fmt.Errorf("%w: the listing has %d bytes, not %d", filetree.ErrBad, l.tree.Size, size)
	}

	for i := range l.tree.Entries {
		if e := &l.tree.Entries[i]; e.DataBytes > 0 {
			l.Files = append(l.Files, FileOf(e, e.End-e.DataBytes))
		}
	}
	return l, nil
}
