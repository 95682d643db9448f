package budget

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// memCache is a cache without files.
type memCache struct {
	b *Budget

	mu      sync.Mutex
	entries map[string]Entry
	holds   map[string]int
}

// hold adds or uses an entry, a moment after the previous one.
func (c *memCache) hold(key string, mibs int64) (release func()) {
	time.Sleep(time.Millisecond)
	change := func(n int) {
		c.mu.Lock()
		c.holds[key] += n
		c.entries[key] = Entry{Key: key, Bytes: mibs * mib, LastUse: time.Now(), InUse: c.holds[key] > 0}
		c.mu.Unlock()
		c.b.Trim()
	}

	change(1)
	return func() { change(-1) }
}

func (c *memCache) use(key string, mibs int64) { c.hold(key, mibs)() }

func (c *memCache) Entries() []Entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.entries))
}

func (c *memCache) Remove(key string) int64 {
	defer c.b.Trim() // a cache may do so
	c.mu.Lock()
	defer c.mu.Unlock()

	e := c.entries[key]
	if e.InUse {
		return 0
	}
	delete(c.entries, key)
	return e.Bytes
}

func (c *memCache) UnusedBytes() (bytes int64) {
	for _, e := range c.Entries() {
		if !e.InUse {
			bytes += e.Bytes
		}
	}
	return bytes
}

// rig is a disk of 100 MiB with two caches.
type rig struct {
	*Budget
	t           *testing.T
	files, dirs *memCache
	otherBytes  atomic.Int64
	measured    atomic.Int64
}

func inRig(t *testing.T, limitMiB int64, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t}
		r.Budget = New(Config{Bytes: limitMiB * mib, Watch: true, Measure: r.measure})
		defer r.Close()

		r.files = r.newCache()
		r.dirs = r.newCache()
		test(r)
	})
}

func (r *rig) newCache() *memCache {
	c := &memCache{b: r.Budget, entries: map[string]Entry{}, holds: map[string]int{}}
	r.Add(c)
	return c
}

func (r *rig) measure(string) Disk {
	r.measured.Add(1)
	d := Disk{TotalBytes: 100 * mib, FreeBytes: 100*mib - r.otherBytes.Load()}
	for _, e := range r.Entries() {
		d.FreeBytes -= e.Bytes
	}
	return d
}

// want checks the keys of all entries, in alphabetical order.
func (r *rig) want(want string) {
	r.t.Helper()
	synctest.Wait()

	var keys []string
	for _, e := range r.Entries() {
		keys = append(keys, e.Key)
	}
	slices.Sort(keys)
	if got := strings.Join(keys, " "); got != want {
		r.t.Errorf("entries = %q, want %q", got, want)
	}
}

var someRun = RunID{Master: "m", Run: [16]byte{1}}

// runTask runs an attempt that uses entries of 20 MiB.
func (r *rig) runTask(id RunID, keys ...string) {
	ctx, a := r.Begin(context.Background(), id)
	defer a.End()
	for _, key := range keys {
		ReleaseAfterRun(ctx, r.files.hold(key, 20))
	}
}

func TestLeastRecentlyUsedEntryOfAllCachesGoesFirst(t *testing.T) {
	inRig(t, 10, func(r *rig) {
		r.dirs.hold("held", 50)
		r.files.use("a", 5)
		r.dirs.use("b", 5)
		r.files.use("a", 5)
		r.want("a b held")

		r.files.use("c", 5)
		r.want("a c held")
	})
}

func TestEntryAboveTheLimitDisplacesNothing(t *testing.T) {
	inRig(t, 10, func(r *rig) {
		r.files.use("small", 5)
		r.dirs.use("large", 11)
		r.want("small")
	})
}

func TestDefaultLimitFollowsTheDisk(t *testing.T) {
	inRig(t, -1, func(r *rig) {
		r.files.use("a", 4)
		for other, want := range map[int64]int64{0: 25, 50: 25, 80: 10} {
			r.otherBytes.Store(other * mib)
			if got := r.Limit(); got != want*mib {
				r.t.Errorf("Limit beside %d MiB of other files = %d, want %d MiB", other, got, want)
			}
		}
	})
}

func TestRunKeepsWhatItsTasksShare(t *testing.T) {
	for name, end := range map[string]func(*rig){
		"until its end":      func(r *rig) { r.EndRun(someRun) },
		"until a link ends":  func(r *rig) { r.EndRunsOf("m") },
		"until it is idle":   func(*rig) { time.Sleep(runIdleTime) },
		"until space is due": func(r *rig) { r.MakeRoom(1) },
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, 0, func(r *rig) {
				r.runTask(someRun, "model", "1")
				r.runTask(someRun, "model", "2")
				r.runTask(RunID{}, "single")
				r.EndRunsOf("another")
				r.Clear()
				r.want("2 model")

				end(r)
				r.want("")
			})
		})
	}
}

func TestUnusedEntriesGiveWayBeforeThoseOfARun(t *testing.T) {
	inRig(t, 100, func(r *rig) {
		r.runTask(someRun, "model")
		r.dirs.use("a", 20)
		r.dirs.use("b", 20)

		ctx, a := r.Begin(context.Background(), RunID{})
		defer a.End()
		EnsureFree(ctx, 40*mib)
		r.want("a b model")
		EnsureFree(ctx, 41*mib)
		r.want("b model")
		EnsureFree(ctx, 200*mib)
		r.want("")
	})
}

func TestEntriesGiveWayWhileATaskWrites(t *testing.T) {
	inRig(t, 100, func(r *rig) {
		r.dirs.use("a", 30)
		r.dirs.use("b", 30)

		_, a := r.Begin(context.Background(), RunID{})
		time.Sleep(time.Second)
		r.otherBytes.Store(35 * mib)
		time.Sleep(time.Second)
		r.want("b")

		a.End()
		time.Sleep(maxCheckInterval)
		r.measured.Store(0)
		time.Sleep(time.Hour)
		if n := r.measured.Load(); n > 0 {
			r.t.Errorf("an idle budget has measured the disk %d times", n)
		}
	})
}

func TestSilentFailureLackedSpaceOnlyOnAFullDisk(t *testing.T) {
	inRig(t, 100, func(r *rig) {
		for other, want := range map[int64]bool{90: false, 100: true} {
			ctx, a := r.Begin(context.Background(), RunID{})
			r.otherBytes.Store(other * mib)
			NoteFailure(ctx)
			r.otherBytes.Store(0)

			if got := a.LackedSpace(false); got != want {
				r.t.Errorf("LackedSpace with %d %% in use = %v, want %v", other, got, want)
			}
			a.End()
		}
	})
}

func TestFailureLackedSpaceIfEntriesHaveJustGivenWay(t *testing.T) {
	for delay, want := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		inRig(t, 100, func(r *rig) {
			r.dirs.use("a", 30)
			ctx, a := r.Begin(context.Background(), RunID{})
			defer a.End()

			time.Sleep(time.Second)
			r.otherBytes.Store(70 * mib)
			time.Sleep(delay)
			r.want("")

			NoteFailure(ctx)
			if got := a.LackedSpace(false); got != want {
				r.t.Errorf("LackedSpace %v after the disk was full = %v, want %v", delay, got, want)
			}
		})
	}
}

// Write takes space on the disk.
func (r *rig) Write(p []byte) (int, error) {
	n := min(len(p), int(r.disk().FreeBytes))
	r.otherBytes.Add(int64(n))
	if n < len(p) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

func TestWriteContinuesWhileEntriesGiveWay(t *testing.T) {
	inRig(t, 100, func(r *rig) {
		r.dirs.use("a", 2)
		ctx, a := r.Begin(context.Background(), RunID{})
		defer a.End()
		r.want("a")

		r.otherBytes.Store(97 * mib)
		w := Writer(ctx, r)
		if n, err := w.Write(make([]byte, 2*mib)); n != 2*mib || err != nil {
			r.t.Errorf("Write = %d, %v, want 2 MiB", n, err)
		}
		if n, err := w.Write(make([]byte, 2*mib)); n != mib || err == nil {
			r.t.Errorf("Write without entries = %d, %v, want 1 MiB and an error", n, err)
		}
	})
}

// A task that is too large for the disk would only fill it again.
func TestEvictingOnlyTinyEntriesMakesNoRoom(t *testing.T) {
	inRig(t, 10, func(r *rig) {
		for bytes, want := range map[int64]bool{80 << 10: false, 5 * mib: true} {
			r.dirs.use("entry", 0)
			r.dirs.entries["entry"] = Entry{Key: "entry", Bytes: bytes}

			_, a := r.Begin(r.t.Context(), RunID{})
			if got := a.MakeRoom(); got != want {
				r.t.Errorf("MakeRoom = %t after evicting %d bytes, want %t", got, bytes, want)
			}
			a.End()
		}
	})
}
