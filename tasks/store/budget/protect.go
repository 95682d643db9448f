package budget

import (
	"slices"
	"sync"
	"time"
)

// protections tracks the holds that Protect has taken over.
type protections struct {
	mu    sync.Mutex
	holds []*protection // the oldest one first
	bytes int64
}

type protection struct {
	timer *time.Timer
	end   func()
}

// Protect takes over a hold on entries of the given size that exist nowhere else. They don't count
// towards the limit, and a full disk removes them last. It calls release after d, when end is called, or when nothing else can free the space that is needed. The caller must not hold its
// cache's lock when it calls end.
func (b *Budget) Protect(d time.Duration, bytes int64, release func()) (end func()) {
	if b == nil {
		return sync.OnceFunc(release)
	}

	all := &b.protected
	p := &protection{}
	p.end = sync.OnceFunc(func() {
		all.mu.Lock()
		p.timer.Stop()
		all.holds = slices.DeleteFunc(all.holds, func(other *protection) bool { return other == p })
		all.bytes -= bytes
		all.mu.Unlock()

		release()
	})

	all.mu.Lock()
	defer all.mu.Unlock()

	p.timer = time.AfterFunc(d, p.end)
	all.holds = append(all.holds, p)
	all.bytes += bytes
	return p.end
}

// ProtectedBytes returns the size of the entries that Protect holds. MakeRoom can free them.
func (b *Budget) ProtectedBytes() int64 {
	if b == nil {
		return 0
	}

	b.protected.mu.Lock()
	defer b.protected.mu.Unlock()
	return b.protected.bytes
}

// FreeProtected ends protections, the oldest one first, until it has freed the given number of
// bytes. It returns how many were freed.
func (b *Budget) FreeProtected(bytes int64) (freed int64) {
	if b == nil {
		return 0
	}

	before := b.freed.Load()
	for freed < bytes && b.protected.endOldest() {
		b.evict(bytes - freed)
		freed = b.freed.Load() - before
	}
	return freed
}

// endOldest reports whether there was a protection to end.
func (all *protections) endOldest() bool {
	all.mu.Lock()
	if len(all.holds) == 0 {
		all.mu.Unlock()
		return false
	}
	oldest := all.holds[0]
	all.mu.Unlock()

	oldest.end()
	return true
}

func (all *protections) stopTimers() {
	all.mu.Lock()
	defer all.mu.Unlock()

	for _, p := range all.holds {
		p.timer.Stop()
	}
}
