package blob

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Temp manages the files of -out-temp and the values of calls, whose only copy may be in the cache.
type Temp struct{ s *Store }

// FreshTime is how long a blob from Temp.Keep is held after it is stored and after Open, unless the
// disk is full. This gives its users time to call Temp.Pin.
const FreshTime = 2 * time.Minute

// tempMarker, followed by a hash, names the file that marks a blob from Temp.Keep and contains its
// label. The blob itself has the usual file name, so that earlier versions manage it as part of
// their cache.
const tempMarker = "temp-"

// Keep adds a regular file to the cache as the only copy of a blob, which stays until it is evicted. It moves the
// file if it can.
func (t Temp) Keep(ctx context.Context, path string) (hash string, size int64, err error) {
	s := t.s
	hash, size, err = s.adopt(ctx, path, &entry{verified: true, cached: true, holds: 1, kind: budget.Temp})
	if err != nil {
		return "", 0, err
	}
	defer s.Release(hash)

	os.WriteFile(s.tempMarkerOf(hash), nil, 0o600) // without it, the next Open loads an ordinary cached blob

	s.markTemp(hash)
	return hash, size, nil
}

func (s *Store) markTemp(hash string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.blobs[hash]; e != nil {
		s.markTempLocked(hash, e)
	}
}

// adopt stores the file at path by moving it into the store. It copies the file instead if it is on
// another file system, or has other hard links through which it could be changed.
func (s *Store) adopt(ctx context.Context, path string, e *entry) (hash string, size int64, err error) {
	st, err := os.Lstat(path)
	if err != nil {
		return "", 0, fmt.Errorf("blob store: %w", err)
	}
	if filetree.Linked(st) {
		return s.putFile(ctx, path, st.Size(), e)
	}
	return s.moveIn(ctx, path, st, e)
}

// moveIn stores the regular file at path by renaming it into the store. If the rename fails, it
// copies the file.
func (s *Store) moveIn(ctx context.Context, path string, st fs.FileInfo, e *entry) (hash string, size int64, err error) {
	in, err := s.begin("")
	if err != nil {
		return "", 0, err
	}
	defer in.discard()

	in.f.Close() // only its name is needed
	if err := os.Rename(path, in.path); err != nil {
		return s.putFile(ctx, path, st.Size(), e)
	}

	os.Chmod(in.path, 0o600) // if this was necessary and fails, OpenFile fails too
	if in.f, err = os.OpenFile(in.path, os.O_RDWR, 0); err != nil {
		return "", 0, s.writeError(err)
	}

	in.sums = newSums(!IsUnhashed(e.likeName))
	if err := in.sums.read(ctx, io.LimitReader(in.f, st.Size())); err != nil {
		return "", 0, err
	}

	in.size = in.sums.size
	hash = nameLike(e.likeName, in.sums.nameForStore())
	_, err = in.commit(hash, e)
	return hash, in.size, err
}

func (s *Store) putFile(ctx context.Context, path string, size int64, e *entry) (string, int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", 0, fmt.Errorf("blob store: %w", err)
	}
	defer f.Close()
	return s.put(ctx, io.LimitReader(f, size), size, e)
}

func (s *Store) tempMarkerOf(hash string) string { return filepath.Join(s.dir, tempMarker+hash) }

// markTempLocked marks e as a temporary file (see Temp.Keep), and holds it for FreshTime.
func (s *Store) markTempLocked(hash string, e *entry) {
	s.holdLocked(hash, e, 1) // first, because the kind changes diskBytes
	e.kind = budget.Temp
	e.freshHolds++
	e.isEvicted = false
	evictions := e.evictions

	s.budget.ReleaseAfter(FreshTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()

		if e.evictions != evictions {
			return
		}

		e.freshHolds--
		if !e.holdsLost {
			s.releaseLocked(hash)
		}
	})
}

// loadTempMarkersLocked restores the temporary files of a previous Store from their marker files,
// and removes markers whose blobs are gone.
func (s *Store) loadTempMarkersLocked(files []fs.DirEntry) {
	for _, f := range files {
		hash, isMarker := strings.CutPrefix(f.Name(), tempMarker)
		if !isMarker {
			continue
		}

		if e := s.blobs[hash]; e != nil {
			label, _ := os.ReadFile(s.tempMarkerOf(hash)) // the label is optional
			e.label = string(label)
			s.markTempLocked(hash, e)
		} else {
			os.Remove(s.tempMarkerOf(hash)) // if this fails, the next Open tries again
		}
	}
}

// Pin holds every blob from Temp.Keep whose hash is in hashes, until release is called.
func (t Temp) Pin(hashes map[string]bool) (release func()) {
	s := t.s
	s.mu.Lock()
	defer s.mu.Unlock()

	held := map[string]*entry{}
	for hash := range hashes {
		if e := s.blobs[hash]; e != nil && e.kind == budget.Temp {
			s.holdLocked(hash, e, 1)
			e.pins++
			held[hash] = e
		}
	}
	return func() { s.unpin(held) }
}

// IsAnyHeld reports whether any blob from Temp.Keep is still within its FreshTime, or is held by
// Temp.Pin.
func (t Temp) IsAnyHeld() bool {
	t.s.mu.Lock()
	defer t.s.mu.Unlock()

	for _, e := range t.s.blobs {
		if e.freshHolds > 0 || e.pins > 0 {
			return true
		}
	}
	return false
}

// unpin undoes one Temp.Pin of each entry, unless that was removed with its holds.
func (s *Store) unpin(held map[string]*entry) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for hash, e := range held {
		e.pins--
		if !e.holdsLost {
			s.releaseLocked(hash)
		}
	}
}

// Verify compares the blob with its hash, unless that has already been done or a trusted node has
// vouched for it. Use it when the hash and the blob came from different nodes. Afterwards MoveTo
// prefers a copy, so the blob stays in the cache.
func (h *Held) Verify() error {
	h.s.mu.Lock()
	h.e.isMovable = false
	h.s.mu.Unlock()

	return h.s.verify(h.hash, h.e, h.File, trustOfSender)
}
