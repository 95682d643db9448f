package blob

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	// basesDir is appended to the store's directory path to name the directory of the kept bases.
	basesDir     = "-bases"
	maxKeptBases = 1 << 14

	// BaseTime is how long a base of KeptBases may remain after its blob was removed.
	BaseTime = time.Hour
)

// keptBases keeps hard links to received blobs, so that they can still serve as bases after the
// blobs are removed. On a nil *keptBases, add, find and members do nothing.
type keptBases struct {
	dir string // constant

	// mu guards bases and the files. Lock order: mu, then Store.mu.
	mu    sync.Mutex
	bases []keptBase // the latest one last
}

type keptBase struct {
	Member // its Name is lost on restart
	size   int64
	seen   time.Time // when the store was last known to have the blob, or when it was opened
}

// loadKeptBases lists the bases that an earlier store has left in dir.
func loadKeptBases(dir string) *keptBases {
	k := &keptBases{dir: dir}

	files, _ := os.ReadDir(k.dir) // it may not exist
	written := map[string]time.Time{}
	for _, f := range files {
		st, err := f.Info()
		if err == nil && tasks.IsHash(f.Name()) {
			k.bases = append(k.bases, keptBase{Member: Member{Hash: f.Name()}, size: st.Size(), seen: time.Now()})
			written[f.Name()] = st.ModTime()
		}
	}
	slices.SortFunc(k.bases, func(a, b keptBase) int { return written[a.Hash].Compare(written[b.Hash]) })
	return k
}

// TrimBases removes the oldest bases of KeptBases until the rest take at most limit bytes. It
// also removes bases whose blobs have been gone for BaseTime. It returns the bytes freed. A base
// takes no space of its own while the store has its blob.
func (r Replica) TrimBases(limit int64) (freed int64) {
	k := r.s.kept
	if k == nil {
		return 0
	}

	k.mu.Lock()
	defer k.mu.Unlock()

	var staying []keptBase
	var total int64
	for _, b := range slices.Backward(k.bases) {
		hasBlob := r.s.Has(b.Hash)
		if hasBlob {
			b.seen = time.Now()
		}

		fits := total+b.size <= limit && len(staying) < maxKeptBases
		if fits && time.Since(b.seen) < BaseTime {
			staying = append(staying, b)
			total += b.size
			continue
		}

		if err := os.Remove(k.path(b.Hash)); err == nil && !hasBlob {
			freed += b.size
		}
	}

	slices.Reverse(staying)
	k.bases = staying
	return freed
}

func (k *keptBases) path(hash string) string { return filepath.Join(k.dir, hash) }

// find returns the path of a base, or "" if it isn't kept.
func (k *keptBases) find(hash string) string {
	if k == nil {
		return ""
	}
	if _, err := os.Stat(k.path(hash)); err != nil {
		return ""
	}
	return k.path(hash)
}

// add keeps a hard link to a blob's file. If that fails, as on a file system without hard links,
// the blob's next version is downloaded whole.
func (k *keptBases) add(m Member, e *entry) {
	if k == nil {
		return
	}
	hash := m.Hash

	k.mu.Lock()
	defer k.mu.Unlock()

	k.bases = slices.DeleteFunc(k.bases, func(b keptBase) bool { return b.Hash == hash })
	os.Remove(k.path(hash)) // an earlier copy of the blob

	if err := os.MkdirAll(k.dir, 0o700); err != nil {
		return
	}
	if err := os.Link(e.path, k.path(hash)); err != nil {
		return
	}
	k.bases = append(k.bases, keptBase{Member: m, size: e.size, seen: time.Now()})
}

// members returns the bases, the latest one first.
func (k *keptBases) members() (members []Member) {
	if k == nil {
		return nil
	}

	k.mu.Lock()
	defer k.mu.Unlock()

	for _, b := range slices.Backward(k.bases) {
		members = append(members, b.Member)
	}
	return members
}

// restoreKept puts a removed blob back into the store from the hard link that was kept as a base.
// It reports whether that link existed and was intact.
func (s *Store) restoreKept(ctx context.Context, hash string) bool {
	if s.kept == nil || s.Has(hash) { // a damaged blob shares its file with its base
		return false
	}

	link := filepath.Join(s.dir, incoming+rand.Text())
	if err := os.Link(s.kept.path(hash), link); err != nil {
		return false
	}
	defer os.Remove(link)

	found, _, err := s.putLinked(ctx, link, &entry{verified: true, puts: 1, likeName: hash})
	if err == nil && found != hash {
		s.Withdraw(found)
	}
	return found == hash && err == nil
}
