package membership

import (
	"math"
	"sync"
	"time"
)

// Forever is an age for Recent.Get that nothing reaches.
const Forever time.Duration = math.MaxInt64

// Recent maps nodes, processes or addresses to what was last learnt about them. It is safe for concurrent
// use. The zero value is empty.
type Recent[K comparable, V any] struct {
	mu      sync.Mutex
	entries map[K]recentEntry[V]
}

type recentEntry[V any] struct {
	value V
	at    time.Time
}

// Put replaces the value of a key. If there are far more keys than members, it forgets all others.
func (r *Recent[K, V]) Put(key K, value V) { r.PutOnce(key, value, 0) }

// PutOnce is Put, unless the key was put within age. It reports whether it has put the value.
func (r *Recent[K, V]) PutOnce(key K, value V, age time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	if e, ok := r.entries[key]; ok && time.Since(e.at) < age {
		return false
	}

	if r.entries == nil || len(r.entries) > 2*MaxMembers {
		r.entries = make(map[K]recentEntry[V])
	}
	r.entries[key] = recentEntry[V]{value, time.Now()}
	return true
}

// Get returns the value of a key if it was put within age.
func (r *Recent[K, V]) Get(key K, age time.Duration) (value V, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	e, ok := r.entries[key]
	if !ok || time.Since(e.at) >= age {
		return value, false
	}
	return e.value, true
}

// Forget removes a key.
func (r *Recent[K, V]) Forget(key K) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.entries, key)
}
