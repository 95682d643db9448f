package kept

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
)

// labelOf describes a task for the list of cache entries. It omits the task's ID, which gives
// access to its files, and its command, which may contain credentials.
func labelOf(t *tasks.Task) string {
	label := cmp.Or(t.RunName, "a task")
	if t.Owner != "" {
		label += " of " + t.Owner
	}
	return label
}

// Entries lists the kept directories. It implements budget.Cache.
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

// Remove deletes the directory with the given key unless it is in use, and returns its size. It
// implements budget.Cache.
func (s *Store) Remove(key string) (freed int64) {
	return s.removeIf(func(d *dir) bool { return d.key == key && d.visitors == 0 })
}

// UnusedBytes returns the total size of the directories that nobody is using. It implements
// budget.Cache.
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
