package budget

import (
	"context"
	"math"
	"time"
)

const (
	// While tasks run, unused entries are removed to keep a reserve of space free: 1/reserveDivisor
	// of the disk, but at most maxReserveBytes.
	reserveDivisor  = 10
	maxReserveBytes = 256 << 20
	// Protected entries are only removed to keep 1/protectedDivisor of that reserve free.
	protectedDivisor = 8

	// fullBytes is the free space below which a disk is treated as full. File systems refuse writes
	// before they report 0.
	fullBytes = 1 << 20
	// tightBytes is the free space below which a task could fill the disk between two checks.
	tightBytes = 1 << 30

	// The next check comes before a task that writes at this rate can fill the disk.
	bytesPerMillisecond = 4 << 20
	minCheckInterval    = 50 * time.Millisecond
	maxCheckInterval    = 5 * time.Second

	// exitTime is how long a program may take to exit after a write has failed.
	exitTime = 2 * time.Second
)

// relief records when watch last removed entries to restore the reserve of free space. After that,
// the disk no longer looks full, even if that is why a program failed.
type relief struct {
	isUnderWay bool
	endedAt    time.Time
}

// mayHideFullDisk reports whether the disk may have been full when the program of an attempt failed a moment ago.
func (r relief) mayHideFullDisk(a *Attempt) bool {
	return r.isUnderWay || r.endedAt.After(a.began) && time.Since(r.endedAt) < exitTime
}

// hasLess reports whether the disk is known to have less free space than bytes.
func (d Disk) hasLess(bytes int64) bool { return d.TotalBytes > 0 && d.FreeBytes < bytes }

func (b *Budget) disk() Disk { return b.cfg.Measure(b.cfg.Dir) }

// EnsureFree removes cache entries until the disk has the given number of bytes free, or nothing
// more can be removed. It uses the budget of the attempt in ctx, and does nothing if there is none.
func EnsureFree(ctx context.Context, bytes int64) {
	a := attemptOf(ctx)
	if a == nil {
		return
	}

	b := a.b
	for d := b.disk(); d.hasLess(bytes); d = b.disk() {
		if freed := b.MakeRoom(bytes - d.FreeBytes); freed == 0 {
			return
		}
	}
}

// CanFree reports whether the disk would have room for the given bytes without its unused and
// protected entries.
func (b *Budget) CanFree(bytes int64) bool {
	return b == nil || !b.disk().hasLess(bytes-b.UnusedBytes()-b.ProtectedBytes())
}

// Space returns the free bytes of the disk, and how many of them should stay free for the writes of
// running tasks. If b is nil or can't measure the disk, the free space is practically unlimited.
func (b *Budget) Space() (free, reserve int64) {
	if b != nil {
		if d := b.disk(); d.TotalBytes > 0 {
			return d.FreeBytes, reserveOf(d.TotalBytes)
		}
	}
	return math.MaxInt64 / 2, 0
}

// FreeBytes returns the free bytes of the disk as Space does, for the attempt in ctx.
func FreeBytes(ctx context.Context) int64 {
	var b *Budget
	if a := attemptOf(ctx); a != nil {
		b = a.b
	}

	free, _ := b.Space()
	return free
}

func reserveOf(totalBytes int64) int64 { return min(totalBytes/reserveDivisor, maxReserveBytes) }

func (b *Budget) startWatchLocked() {
	if b.cfg.Watch && !b.watching && !b.closed {
		b.watching = true
		b.wg.Go(b.watch)
	}
}

// watch keeps disk space free for the writes of tasks. It returns when no attempt is running.
func (b *Budget) watch() {
	for watching := true; watching; {
		select {
		case <-time.After(b.check()):
		case <-b.quit:
			return
		}

		b.mu.Lock()
		watching = b.running > 0
		b.watching = watching
		b.mu.Unlock()
	}
}

// check frees space if the disk has less than the reserve, and returns how long to wait until the
// next check.
func (b *Budget) check() time.Duration {
	d := b.disk()
	if d.TotalBytes == 0 {
		return maxCheckInterval
	}

	if d.hasLess(tightBytes) {
		b.mu.Lock()
		b.tightAt = time.Now()
		b.mu.Unlock()
	}

	reserve := min(d.TotalBytes/reserveDivisor, maxReserveBytes)
	if d.hasLess(reserve) && b.SpareBytes() > 0 || d.hasLess(reserve/protectedDivisor) && b.ProtectedBytes() > 0 {
		b.restoreReserve(reserve, d)
	}
	b.Trim() // the default limit falls with the free space

	untilFull := time.Duration(d.FreeBytes/bytesPerMillisecond) * time.Millisecond
	return min(max(untilFull, minCheckInterval), maxCheckInterval)
}

// restoreReserve removes unused entries, and then surplus data, until reserve bytes are free. d is
// the latest measurement of the disk.
func (b *Budget) restoreReserve(reserve int64, d Disk) {
	b.mu.Lock()
	b.relief.isUnderWay = true
	b.mu.Unlock()

	before := b.freed.Load()
	b.evict(reserve - d.FreeBytes)
	b.freeSurpluses(reserve - b.disk().FreeBytes)
	b.FreeProtected(reserve/protectedDivisor - b.disk().FreeBytes)

	b.mu.Lock()
	defer b.mu.Unlock()

	b.relief.isUnderWay = false
	if b.freed.Load() > before {
		b.relief.endedAt = time.Now()
	}
}

// NoteFailure records whether the disk is full at the moment when the program of the attempt in ctx
// has failed. Call it before removing that program's files.
func NoteFailure(ctx context.Context) {
	a := attemptOf(ctx)
	if a == nil {
		return
	}
	d := a.b.disk()

	a.b.mu.Lock()
	defer a.b.mu.Unlock()
	a.sawFull = d.hasLess(fullBytes) || a.b.relief.mayHideFullDisk(a)
}

// LackedSpace reports whether the attempt probably failed because the caches' disk was full.
// complained says whether its program reported a full disk, which may have been a different disk.
func (a *Attempt) LackedSpace(complained bool) bool {
	a.b.mu.Lock()
	sawFull := a.sawFull
	wasTight := !a.b.tightAt.Before(a.began)
	a.b.mu.Unlock()

	if sawFull || !complained {
		return sawFull
	}
	return wasTight || a.b.disk().hasLess(tightBytes)
}

// MakeRoom frees as much space as it can for an attempt that ran out of it, since the amount needed
// is unknown. It reports whether a retry may succeed, which takes at least fullBytes freed since the
// attempt began. Nearly every worker has a few smaller entries, such as an idle work directory.
func (a *Attempt) MakeRoom() bool {
	a.b.releaseRuns()
	a.b.evict(math.MaxInt64)
	a.b.freeSurpluses(math.MaxInt64)
	if !a.hasGainedRoom() { // otherwise the retry may not need the protected entries' space
		a.b.FreeProtected(math.MaxInt64)
	}
	return a.hasGainedRoom()
}

func (a *Attempt) hasGainedRoom() bool {
	return a.b.freed.Load()-a.freedBefore >= fullBytes
}
