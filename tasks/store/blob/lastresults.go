package blob

import (
	"slices"
	"sync"
)

// maxLastResults limits how many files lastResults remembers.
const maxLastResults = 4096

// lastResults remembers the latest version of each result file that a host has sent for a family.
// It is the best base for the next version when the task's inputs have none, as with a program
// that is built in a cache directory. The zero value is empty.
type lastResults struct {
	mu     sync.Mutex
	hashes map[resultSource]string
}

type resultSource struct{ host, family, name string }

// note records a received blob. k may be nil.
func (r *lastResults) note(host string, k *Kin, hash string) {
	if k == nil || k.Family == "" || k.Name == "" {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hashes == nil || len(r.hashes) >= maxLastResults {
		r.hashes = map[resultSource]string{}
	}
	r.hashes[resultSource{host, k.Family, k.Name}] = hash
}

// addTo returns k with the host's last version of the file as a further base.
func (r *lastResults) addTo(host string, k *Kin) *Kin {
	r.mu.Lock()
	defer r.mu.Unlock()

	hash := r.hashes[resultSource{host, k.Family, k.Name}]
	if hash == "" || k.Bases == nil {
		return k
	}

	own := *k
	own.Bases = append(slices.Clip(k.Bases), Member{Hash: hash, Name: k.Name})
	return &own
}
