// Package holdings remembers which workers have a copy of which contents (input and result files).
//
// A master has one Table, which is kept in memory and is neither gossiped nor written to the
// journal. Its scheduler sends tasks to the workers that already have their inputs, and its content
// store offers those workers as sources for downloads. Nobody reports evictions, so any hint may be
// wrong, and a wrong hint must cost no more than a little time. A worker that has lost a content
// costs one request. A silent worker costs 1.5 s, once a minute.
//
// The Table lists up to 8 workers for each of the latest 32,768 contents. The master tracks contents
// of at least 128 KiB, and also smaller results of projects. A new master learns up to 4,096 of a
// worker's contents when it first sends that worker a task with a tracked input.
//
// Knowing a content's hash is the permission to read it, and a download reveals the hash to its
// source. So a caller must only note a node that already knows the hash, or that has reported the
// content's Key.
package holdings

import (
	"encoding/hex"
	"slices"
	"sync"
)

const (
	// MinBytes is the size of the smallest content for which it is worth remembering who has a
	// copy.
	MinBytes = 128 << 10
	// MaxHolders is how many nodes a Table remembers for one content. It keeps the most recent
	// ones.
	MaxHolders = 8
	// MinContents is how many of the latest contents a Table remembers at least. It has at most twice as many.
	MinContents = 1 << 15
)

// Key is the first half of the hash of a content. Nobody can guess it, and it is not enough to request the content.
type Key [16]byte

// KeyOf returns the key for a hash in hexadecimal digits. An invalid hash gives a key that no content has.
func KeyOf(hash string) (k Key) {
	digits := hash[:min(len(hash), 2*len(k))]
	if _, err := hex.Decode(k[:], []byte(digits)); err != nil {
		return Key{}
	}
	return k
}

// Table records which nodes have a copy of each content. The zero value is empty. It is safe for
// concurrent use.
type Table struct {
	mu sync.Mutex
	// A content is in at most one of the maps. When young is full, it replaces old. The slices never change.
	young, old map[Key][]string
}

// Note notes that a node holds a content.
func (t *Table) Note(k Key, node string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	others := without(t.holdersLocked(k), node)
	others = others[:min(len(others), MaxHolders-1)]
	t.setLocked(k, slices.Insert(others, 0, node))
}

// Forget notes that a node does not hold a content.
func (t *Table) Forget(k Key, node string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if holders := t.holdersLocked(k); slices.Contains(holders, node) {
		t.setLocked(k, without(holders, node))
	}
}

// Holders returns the ids of the nodes that hold a content, the latest first. They may have left the pool. The caller
// must not change the slice.
func (t *Table) Holders(k Key) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.holdersLocked(k)
}

func (t *Table) holdersLocked(k Key) []string {
	if holders, ok := t.young[k]; ok {
		return holders
	}
	return t.old[k]
}

func (t *Table) setLocked(k Key, holders []string) {
	if t.young == nil || len(t.young) == MinContents {
		t.old = t.young
		t.young = map[Key][]string{}
	}

	delete(t.old, k)
	t.young[k] = holders
}

// without returns a copy of holders that lacks node.
func without(holders []string, node string) []string {
	return slices.DeleteFunc(slices.Clone(holders), func(id string) bool { return id == node })
}
