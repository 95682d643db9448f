package filetree

import (
	"io"
	"strings"
)

// Extent is the byte range that an entry, including its head and its data, occupies in a tree.
type Extent struct{ At, End int64 }

// Extract returns a tree that consists of the entries at the given extents of the tree in from. The
// extents must be in ascending order. If from can seek, the other entries are not read.
func Extract(from io.Reader, extents []Extent) io.Reader {
	const endOfTree = "\x00"
	tree := io.MultiReader(&extractor{from: from, extents: extents}, strings.NewReader(endOfTree))
	if d, hasManifest := from.(described); hasManifest {
		return describedExtract{tree, d, extents}
	}
	return tree
}

type extractor struct {
	from    io.Reader
	at      int64    // the current offset in from
	extents []Extent // the extents that haven't been fully read
}

func (x *extractor) Read(p []byte) (int, error) {
	if len(x.extents) == 0 {
		return 0, io.EOF
	}
	if err := x.skipTo(x.extents[0].At); err != nil {
		return 0, err
	}

	// Read adjacent extents with a single call.
	end := x.extents[0].End
	for _, next := range x.extents[1:] {
		if next.At != end || end-x.at >= int64(len(p)) {
			break
		}
		end = next.End
	}

	n, err := x.from.Read(p[:min(int64(len(p)), end-x.at)])
	x.at += int64(n)
	for len(x.extents) > 0 && x.extents[0].End <= x.at {
		x.extents = x.extents[1:]
	}

	if err == io.EOF && len(x.extents) > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (x *extractor) skipTo(at int64) (err error) {
	if at <= x.at {
		return nil
	}

	if seeker, canSeek := x.from.(io.Seeker); canSeek {
		_, err = seeker.Seek(at-x.at, io.SeekCurrent)
	} else if _, err = io.CopyN(io.Discard, x.from, at-x.at); err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	x.at = at
	return err
}
