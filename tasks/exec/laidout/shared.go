package laidout

import (
	"maps"
	"sync"
	"weak"
)

// List returns the List for a source. It reuses a List that some plan still refers to, and
// otherwise calls read.
func (c *Cache) List(job Job, source string, read func() (*List, error)) (*List, error) {
	return c.lists.get(sharedKey{job.Master, source}, read)
}

// Base returns the base plan for a set of sources, to pass to Plan.SetBase. It reuses a base that
// some plan still refers to, and otherwise calls build.
func (c *Cache) Base(job Job, sources string, build func() (*Plan, error)) (*Plan, error) {
	return c.bases.get(sharedKey{job.Master, sources}, build)
}

// sharedKey identifies a list or a base. It includes the master, because a worker doesn't verify
// every hash that a master sends, so masters must not share them.
type sharedKey struct{ master, source string }

// shared is a cache of immutable values, each of which lasts as long as something else refers to
// it. The zero value is an empty cache.
type shared[T any] struct {
	mu     sync.Mutex
	values map[sharedKey]weak.Pointer[T]
}

func (s *shared[T]) get(key sharedKey, compute func() (*T, error)) (*T, error) {
	s.mu.Lock()
	value := s.values[key].Value()
	s.mu.Unlock()
	if value != nil {
		return value, nil
	}

	value, err := compute()
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	// Directories and plans are compared by their entry pointers, so all slots must use the same
	// value.
	if earlier := s.values[key].Value(); earlier != nil {
		return earlier, nil
	}

	if s.values == nil {
		s.values = map[sharedKey]weak.Pointer[T]{}
	}
	maps.DeleteFunc(s.values, func(_ sharedKey, p weak.Pointer[T]) bool { return p.Value() == nil })
	s.values[key] = weak.Make(value)
	return value, nil
}
