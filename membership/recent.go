package membership

import (
	"math"
	"sync"
	"time"
)

// Forever is for scagent's own use. Pass it as the age to [Recent.Get] to accept an entry of any
// age.
const Forever time.Duration = math.MaxInt64

// Recent is for scagent's own use. It is a map that remembers when each value was stored, and holds
// what was last learnt about nodes, processes or addresses. It is safe for concurrent use, and the
// zero value is an empty map.
type Recent[K comparable, V any] struct {
	mu      sync.Mutex
	entries map[K]recentEntry[V]
}

type recentEntry[V any] struct {
	value V
	at    time.Time
}

// Put is for scagent's own use. It stores value under key. To bound memory, it first discards all
// entries if there are more than twice [MaxMembers].
func (r *Recent[K, V]) Put(key K, value V) { r.PutOnce(key, value, 0) }

// PutOnce is for scagent's own use. It stores value under key, unless the key was stored less than
// age ago, and reports whether it stored the value.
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

// Get is for scagent's own use. It returns the value for key if it was stored less than age ago.
func (r *Recent[K, V]) Get(key K, age time.Duration) (value V, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	e, ok := r.entries[key]
	if !ok || time.Since(e.at) >= age {
		return value, false
	}
	return e.value, true
}

// Forget is for scagent's own use. It removes a key.
func (r *Recent[K, V]) Forget(key K) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.entries, key)
}
