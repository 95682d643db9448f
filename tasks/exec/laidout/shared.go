package laidout

import (
	"maps"
	"sync"
	"weak"
)

// List returns the list of a source. It calls read unless a plan still has that list.
func (c *Cache) List(job Job, source string, read func() (*List, error)) (*List, error) {
	return c.lists.get(sharedKey{job.Master, source}, read)
}

// Base returns the base for the plans of some sources, see Plan.SetBase. It calls build unless a plan still has that base.
func (c *Cache) Base(job Job, sources string, build func() (*Plan, error)) (*Plan, error) {
	return c.bases.get(sharedKey{job.Master, sources}, build)
}

// sharedKey names a list or a base. Masters share none, because a worker does not check each hash that a master names.
type sharedKey struct{ master, source string }

// shared has constant values for as long as others use them. Its zero value is empty.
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

	// Directories are compared by pointers, so all slots must use the same value.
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
