package filetree

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
)

// A tree of blobs carries many small blobs in one response. Each entry's name is the hash of its
// data.

// MaxBlobBytes is the size of the largest content in a tree of blobs.
const MaxBlobBytes = 1 << 20

// ReadBlobs reads a tree of blobs, verifies each blob against its hash, and passes it to each. data
// is nil for a blob that is sent separately (Entry.Apart).
func ReadBlobs(from io.Reader, each func(hash string, data []byte) error) error {
	r := NewReader(from)
	for {
		e, _, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		data, err := r.blob(&e)
		if err != nil {
			return err
		}
		if err := each(e.Name, data); err != nil {
			return err
		}
	}
}

func (r *Reader) blob(e *Entry) ([]byte, error) {
	if e.Apart {
		return nil, nil
	}
	if e.Size > MaxBlobBytes {
		return nil, fmt.Errorf("%w: %.80q has %d bytes", ErrBad, e.Name, e.Size)
	}

	data := make([]byte, e.Size)
	if _, err := io.ReadFull(r.File(e), data); err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(data); hex.EncodeToString(sum[:]) != e.Name {
		return nil, fmt.Errorf("%w: %.80q has another hash", ErrBad, e.Name)
	}
	return data, nil
}
