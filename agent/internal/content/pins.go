package content

import (
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/leftover"
)

// A master pins the temporary files that its jobs need on the workers that hold them, so that those
// workers' disk budgets treat the files as in use. This file is the holder's side, and wanted.go is
// the master's.

// PinsPath is the route of ServePins.
const PinsPath = "/scagent/v1/pins"

const (
	// pinTime is how long the pins of a silent master last.
	pinTime = time.Hour
	// maxPinsBytes limits a request. It is enough for a million hashes.
	maxPinsBytes = 64 << 20
)

// pinChange is a master's request to add or remove pins. It also renews the master's other pins.
type pinChange struct {
	Master string   `json:"master"`
	Reset  bool     `json:"reset,omitempty"` // Add replaces the earlier pins
	Add    []string `json:"add,omitempty"`   // hashes
	Remove []string `json:"remove,omitempty"`

	// Fetched ends the protection of a failed task's changes. Such a request changes no pins.
	Fetched leftover.Set `json:"fetched,omitempty"`
}

// errNoPins rejects a change without Reset from a master that has no pins here. That happens after
// the holder restarts, or after pinTime.
var errNoPins = errors.New("this node has no pins of that master; send all of them")

// pins records which of this node's temporary files each master has pinned.
type pins struct {
	mu       sync.Mutex
	byMaster map[string]*pinSet
}

type pinSet struct {
	hashes  map[string]bool
	release func()
	expiry  *time.Timer
}

// ServePins applies the pinChange of another node.
func (s *Store) ServePins(w http.ResponseWriter, r *http.Request) {
	var c pinChange
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxPinsBytes)).Decode(&c); err != nil {
		http.Error(w, "expected a change of pins in JSON", http.StatusBadRequest)
		return
	}

	if err := s.changePins(&c); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
	}
}

// changePins applies c. It renews the holds on all of the master's pinned blobs, because a blob
// that was lost may have been recreated since.
func (s *Store) changePins(c *pinChange) error {
	if c.Fetched != "" {
		s.Blobs.Failures.Unprotect(c.Fetched)
		return nil
	}

	p := &s.pins
	p.mu.Lock()
	defer p.mu.Unlock()

	old := p.byMaster[c.Master]
	hashes := map[string]bool{}
	if !c.Reset {
		if old == nil {
			return errNoPins
		}
		hashes = old.hashes
	}

	for _, hash := range c.Add {
		hashes[hash] = true
	}
	for _, hash := range c.Remove {
		delete(hashes, hash)
	}
	s.InProcess.Drop(c.Remove)

	delete(p.byMaster, c.Master)
	if len(hashes) > 0 {
		set := &pinSet{hashes: hashes, release: s.Blobs.Temp.Pin(hashes)}
		set.expiry = time.AfterFunc(pinTime, func() { p.expire(c.Master, set) })
		p.byMaster[c.Master] = set
	}

	if old != nil {
		old.expiry.Stop()
		old.release()
	}
	return nil
}

func (p *pins) expire(master string, set *pinSet) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.byMaster[master] == set {
		delete(p.byMaster, master)
		set.release()
	}
}
