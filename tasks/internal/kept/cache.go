package kept

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
)

// labelOf describes a task without its id, which gives access to its files, and without its command, which may
// have credentials.
func labelOf(t *tasks.Task) string {
	label := cmp.Or(t.RunName, "a task")
	if t.Owner != "" {
		label += " of " + t.Owner
	}
	return label
}

// Entries is that of budget.Cache.
func (s *Store) Entries() (entries []budget.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range s.dirs {
		entries = append(entries, budget.Entry{
			Kind:    budget.Failed,
			Key:     d.key,
			Label:   d.label,
			Bytes:   d.bytes,
			LastUse: d.lastUse,
			InUse:   d.visitors > 0,
		})
	}
	return entries
}

// Remove is that of budget.Cache.
func (s *Store) Remove(key string) (freed int64) {
	return s.removeIf(func(d *dir) bool { return d.key == key && d.visitors == 0 })
}

// UnusedBytes is that of budget.Cache.
func (s *Store) UnusedBytes() (bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range s.dirs {
		if d.visitors == 0 {
			bytes += d.bytes
		}
	}
	return bytes
}
