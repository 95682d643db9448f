package budget

import (
	"sync"
	"time"
)

// briefHolds tracks the pending releases of ReleaseAfter.
type briefHolds struct {
	mu       sync.Mutex
	releases map[*time.Timer]func()
}

// ReleaseAfter takes over a hold on an entry that may be needed soon, which protects the entry from
// Trim however large it is. It calls release after d, or earlier if the disk is full or Clear is
// called. The caller may hold its cache's lock.
func (b *Budget) ReleaseAfter(d time.Duration, release func()) {
	if b == nil {
		time.AfterFunc(d, release)
		return
	}

	h := &b.brief
	h.mu.Lock()
	defer h.mu.Unlock()

	var timer *time.Timer
	timer = time.AfterFunc(d, func() {
		h.mu.Lock()
		delete(h.releases, timer)
		h.mu.Unlock()

		release()
	})

	if h.releases == nil {
		h.releases = map[*time.Timer]func(){}
	}
	h.releases[timer] = release
}

func (h *briefHolds) releaseAll() {
	h.mu.Lock()
	releases := h.releases
	h.releases = nil
	h.mu.Unlock()

	for timer, release := range releases {
		if stopped := timer.Stop(); stopped {
			release()
		}
	}
}
