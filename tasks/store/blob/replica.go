package blob

import (
	"maps"
	"net/http"
	"os"
	"slices"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// Replica has the methods for a keeper, which decides from its log which blobs to have, and repairs
// damaged ones.
type Replica struct{ s *Store }

// BlobsOf returns the blobs that a name stands for. For a tree, those are its members and then its
// manifest. Any other name stands for itself.
func (r Replica) BlobsOf(name string) []string { return r.s.blobsOf(name) }

// ServeChunks answers a request of a chunked transfer. ending is the part of the URL path after the
// hash. The caller decides whether to compress the response. A damaged blob is treated as missing,
// and is not repaired.
func (r Replica) ServeChunks(w http.ResponseWriter, req *http.Request, hash, ending string) {
	r.s.serveChunks(w, req, hash, ending)
}

// Hashes returns the hashes of all blobs.
func (r Replica) Hashes() []string {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Keys(r.s.blobs)), isPartialKey)
}

// SetHolds sets a blob's hold count to n. It is for cleaning up after holders that ended without
// calling Release.
func (r Replica) SetHolds(hash string, n int) {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if filetree.IsManifestName(hash) { // the caller also sets the holds of the members
		delete(s.trees, filetree.TreeName(hash))
	}
	if e := s.blobs[hash]; e != nil {
		s.holdLocked(hash, e, n-e.holds)
	}
}

// ForgetPuts lets Discard remove a blob at once, as it does after Open. Release still waits for
// Grace.
func (r Replica) ForgetPuts(hash string) { r.s.each(hash, func(_ string, e *entry) { e.puts = 0 }) }

// GetUnrepaired opens a blob like Get, but returns ErrCorrupt for a damaged blob instead of calling
// Config.Repair.
func (r Replica) GetUnrepaired(hash string) (*os.File, int64, error) {
	f, e, err := r.s.open(hash, trustTime)
	if err != nil {
		return nil, 0, err
	}
	return f, e.size, nil
}

// Damaged returns the hashes of the blobs that wait for repair.
func (r Replica) Damaged() (hashes []string) {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	for hash := range s.damaged {
		if e := s.blobs[hash]; e != nil && e.damaged {
			hashes = append(hashes, hash)
		}
	}
	return hashes
}

// DropDamaged removes a blob that is waiting for repair, along with its holds. It reports whether
// there was such a blob.
func (r Replica) DropDamaged(hash string) bool {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()

	e := s.blobs[hash]
	if e == nil || !e.damaged || s.closed() {
		return false
	}

	s.dropDamagedLocked(hash, e)
	s.removeLaterLocked(e.path)
	return true
}
