package process

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// sharedSearch finds the processes of all measured programs without a cgroup. A search costs time for each process of
// the host, so the samples of all programs share one, and a slow one is repeated less often.
type sharedSearch struct {
	search func(...*query) // constant

	mu      sync.Mutex // guards the fields below; it is held during a search
	expires time.Time
	queries map[int]*query // by the main process
}

var sampleSearch = sharedSearch{search: searches.answer}

// processesOf returns the processes of a program that the latest search has found, and that still belong to it.
func (s *sharedSearch) processesOf(m measuredProgram) (pids []int) {
	q := s.latest()[m.pid]
	if q == nil {
		return nil
	}

	f := newFilter(m.marks, m.brand)
	for _, pid := range q.found {
		if f.matches(newSubject(pid)) && !isThread(pid) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// latest returns the results of a search that has not expired. They are constant.
func (s *sharedSearch) latest() map[int]*query {
	s.mu.Lock()
	defer s.mu.Unlock()

	if time.Now().Before(s.expires) {
		return s.queries
	}

	s.queries = map[int]*query{}
	for _, m := range measuredPrograms() {
		if m.cgroup == "" {
			s.queries[m.pid] = &query{filter: newFilter(m.marks, m.brand), since: m.started}
		}
	}

	pause := pauseAfter(func() { s.search(slices.Collect(maps.Values(s.queries))...) })
	s.expires = time.Now().Add(pause)
	return s.queries
}
