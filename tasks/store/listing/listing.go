package listing

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// Sum is the SHA-256 of a content.
type Sum [sha256.Size]byte

// maxInlineBytes is the size of the largest file whose data is included in a listing instead of its
// hash, which would be no shorter.
const maxInlineBytes = sha256.Size

// These bound the memory for the listing of another node.
const (
	maxFiles      = 1 << 20
	maxFrameBytes = 128 << 20
	maxPadding    = 1 << 16
)

// The kinds of blobs.
const (
	kindFile = 0
	kindTree = 1
)

// ErrBad is the error for a listing that is malformed or too large.
var ErrBad = errors.New("malformed listing")

// File describes one file's data within a blob: its position, its size and its hash.
type File struct {
	Name string // empty if the blob is not a tree
	chunk.Range
	Sum Sum
}

// Listing describes a blob by the hashes of the files in it. It must not be modified.
type Listing struct {
	Size  int64
	Sum   Sum
	Files []File // in ascending order of offset

	frame []byte // the blob's bytes outside of Files; empty if it is not a tree
}

// Of computes the listing of a non-empty blob. sum is the blob's hash, or zero to have it computed.
func Of(ctx context.Context, blob *io.SectionReader, sum Sum) (l *Listing, err error) {
	l = outline(blob)
	l.Sum = sum
	if sum == (Sum{}) {
		if l.Sum, err = sumOf(ctx, blob, chunk.Range{Size: l.Size}); err != nil {
			return nil, err
		}
	}

	if !l.isTree() {
		l.Files[0].Sum = l.Sum
		return l, nil
	}
	for i := range l.Files {
		if l.Files[i].Sum, err = sumOf(ctx, blob, l.Files[i].Range); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (l *Listing) isTree() bool { return len(l.frame) > 0 }

func ofFile(size int64, sum Sum) *Listing {
	return &Listing{Size: size, Sum: sum, Files: []File{{Range: chunk.Range{Size: size}, Sum: sum}}}
}

// outline returns a listing without sums. It skips the data of large files.
func outline(blob *io.SectionReader) *Listing {
	const readAheadBytes = 32 << 10

	from := io.NewSectionReader(blob, 0, blob.Size())
	r := bufio.NewReaderSize(from, readAheadBytes)
	skip := func(f *File) error {
		if f.Size <= int64(r.Buffered()) {
			_, err := r.Discard(int(f.Size))
			return err
		}
		r.Reset(from)
		_, err := from.Seek(f.At+f.Size, io.SeekStart)
		return err
	}

	l := &Listing{Size: blob.Size()}
	if err := l.readTree(r, skip); err != nil {
		return ofFile(blob.Size(), Sum{})
	}
	return l
}

// readTree fills in l.frame and l.Files from a tree, or from the tree part of an encoded listing.
// For each file that isn't inlined, it calls readFile, which must consume the file's data or the
// hash that replaces it.
func (l *Listing) readTree(r *bufio.Reader, readFile func(*File) error) error {
	buf := make([]byte, 1<<10)
	var at int64

	for len(l.Files) < maxFiles && len(l.frame) < maxFrameBytes {
		encoded, err := filetree.ReadHead(r, buf)
		if err == io.EOF && at+1 == l.Size {
			l.frame = append(l.frame, 0)
			return nil
		}
		if err != nil {
			return fmt.Errorf("%w: %v", ErrBad, err)
		}

		head, err := filetree.ParseHead(encoded)
		if err != nil {
			return fmt.Errorf("%w: %v", ErrBad, err)
		}
		l.frame = append(l.frame, encoded...)
		at += int64(len(encoded))
		if head.DataBytes >= l.Size-at {
			return fmt.Errorf("%w: its files have more than %d bytes", ErrBad, l.Size)
		}

		if head.DataBytes <= maxInlineBytes {
			_, err = io.ReadFull(r, buf[:head.DataBytes])
			l.frame = append(l.frame, buf[:head.DataBytes]...)
		} else {
			l.Files = append(l.Files, File{Name: head.Name, Range: chunk.Range{At: at, Size: head.DataBytes}})
			err = readFile(&l.Files[len(l.Files)-1])
		}
		if err != nil {
			return fmt.Errorf("%w: %v", ErrBad, err)
		}
		at += head.DataBytes
	}
	return fmt.Errorf("%w: it has too many entries", ErrBad)
}

// walk calls do for each file, with the range of l.frame that precedes it in the blob. It returns
// the range of l.frame that follows the last file.
func (l *Listing) walk(do func(before chunk.Range, file int)) (rest chunk.Range) {
	var inFrame, inBlob int64
	for i, f := range l.Files {
		do(chunk.Range{At: inFrame, Size: f.At - inBlob}, i)
		inFrame += f.At - inBlob
		inBlob = f.At + f.Size
	}
	return chunk.Range{At: inFrame, Size: int64(len(l.frame)) - inFrame}
}

// Encode returns the listing in its wire format, which Read describes.
func (l *Listing) Encode() []byte {
	b := binary.AppendUvarint(nil, uint64(l.Size))
	b = append(b, l.Sum[:]...)
	if !l.isTree() {
		return append(b, kindFile)
	}

	b = append(b, kindTree)
	rest := l.walk(func(before chunk.Range, file int) {
		b = append(b, l.frame[before.At:][:before.Size]...)
		b = append(b, l.Files[file].Sum[:]...)
	})
	return append(b, l.frame[rest.At:]...)
}

// Read parses a listing that Encode produced. The sender may put zero bytes before it while it is
// still hashing, and maxPadding limits their number. The fields are:
//
//	size  the blob's size as a uvarint; above 0
//	sum   the blob's SHA-256
//	kind  a byte: 0 for a single file, after which nothing follows; 1 for a tree
//	tree  the tree, with the data of each file over 32 bytes replaced by its SHA-256
func Read(from io.Reader) (*Listing, error) {
	r := bufio.NewReader(from)

	var size int64
	for padding := 0; size == 0; padding++ {
		var err error
		if size, err = chunk.ReadSize(r); err != nil {
			return nil, err
		}
		if padding == maxPadding {
			return nil, fmt.Errorf("%w: it has only padding", ErrBad)
		}
	}

	l := &Listing{Size: size}
	if _, err := io.ReadFull(r, l.Sum[:]); err != nil {
		return nil, err
	}
	kind, err := r.ReadByte()
	switch {
	case err != nil:
		return nil, err
	case kind == kindFile:
		return ofFile(size, l.Sum), nil
	case kind != kindTree:
		return nil, fmt.Errorf("%w: its kind is %d", ErrBad, kind)
	}

	readSum := func(f *File) error {
		_, err := io.ReadFull(r, f.Sum[:])
		return err
	}
	if err := l.readTree(r, readSum); err != nil {
		return nil, err
	}
	return l, nil
}

// sumOf hashes a range of a blob.
func sumOf(ctx context.Context, blob io.ReaderAt, r chunk.Range) (Sum, error) {
	const pieceBytes = 256 << 10

	h := sha256.New()
	buf := make([]byte, min(r.Size, pieceBytes))
	for done := int64(0); done < r.Size; done += pieceBytes {
		if ctx.Err() != nil {
			return Sum{}, context.Cause(ctx)
		}

		piece := buf[:min(r.Size-done, pieceBytes)]
		if n, err := blob.ReadAt(piece, r.At+done); n < len(piece) {
			return Sum{}, err
		}
		h.Write(piece)
	}
	return Sum(h.Sum(nil)), nil
}
