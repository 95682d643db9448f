package filetree

import (
	"hash/maphash"
	"sync"
)

// maxMemoFiles limits the memory of a Memo, which starts over when it is full.
const maxMemoFiles = 500_000

// Memo remembers what was found in the data of files, so that the next version of a tree with a
// manifest needn't read them again. The zero value is empty, and safe for concurrent use.
type Memo[V any] struct {
	mu     sync.Mutex
	values map[uint64]V
}

// memoSeed is secret, so nobody can make two files with the same key.
var memoSeed = maphash.MakeSeed()

// Of returns the value for the current file of r, and calls read unless it is remembered. question
// tells apart the values that one Memo keeps for the same data.
func (m *Memo[V]) Of(r *Reader, question string, read func() (V, error)) (V, error) {
	sum, hasSum := r.Sum()
	if !hasSum {
		return read()
	}

	key := maphash.Bytes(memoSeed, append(sum[:], question...))
	m.mu.Lock()
	v, isKnown := m.values[key]
	m.mu.Unlock()
	if isKnown {
		return v, nil
	}

	v, err := read()
	if err != nil {
		return v, err
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.values == nil || len(m.values) >= maxMemoFiles {
		m.values = map[uint64]V{}
	}
	m.values[key] = v
	return v, nil
}
