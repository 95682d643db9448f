package budget

import (
	"math"
	"slices"
)

// If there are more than manyEntries, Trim frees an extra 1/slackDivisor of the limit. Otherwise a
// full cache would list and sort all its entries for each new one.
const (
	manyEntries  = 256
	slackDivisor = 64
)

// Trim removes unused entries until they are within the limit. A cache calls it when an entry is
// added or becomes unused. It is cheap while the limit isn't exceeded. If another call is already
// removing entries, Trim leaves the work to that call.
func (b *Budget) Trim() {
	if b.Exceeded() {
		b.trimDue.Store(true)
		b.trimIfDue()
	}
}

func (b *Budget) trimIfDue() {
	for b.trimDue.Load() && b.evicting.TryLock() {
		b.trimDue.Store(false)
		if removed := b.trimOnce(); removed && b.Exceeded() { // removing an entry may have released others
			b.trimDue.Store(true)
		}
		b.evicting.Unlock()
	}
}

// trimOnce makes one pass over the unused entries to bring them within the limit. It reports
// whether it removed any.
func (b *Budget) trimOnce() (removed bool) {
	limit := b.Limit()

	// An entry that alone exceeds the limit can't stay, so remove it before it displaces the
	// others.
	var fitting []item
	var total int64
	for _, it := range b.unused() {
		if it.Bytes > limit {
			removed = b.removeWhenDue(it) || removed
			continue
		}
		fitting = append(fitting, it)
		total += it.Bytes
	}

	if total > limit && len(fitting) > manyEntries {
		limit -= limit / slackDivisor
	}
	for _, it := range fitting {
		if total <= limit {
			break
		}
		removed = b.removeWhenDue(it) || removed
		total -= it.Bytes
	}
	return removed
}

// MakeRoom tries to free the given number of bytes, and returns how many were freed. It calls
// Shrink, and then frees the remainder from the surpluses (see Surplus). Only if that frees
// nothing, it calls FreeProtected.
func (b *Budget) MakeRoom(bytes int64) (freed int64) {
	freed = b.Shrink(bytes)
	freed += b.freeSurpluses(bytes - freed)
	if freed == 0 {
		return b.FreeProtected(bytes)
	}
	return freed
}

// Shrink removes unused entries until it has freed the given number of bytes, or none are left. If
// that frees nothing, it also releases and removes the entries that are only being kept for a job's
// next tasks, by ReleaseAfter, or by idle processes. It returns the bytes that were freed during
// the call, including by concurrent calls.
func (b *Budget) Shrink(bytes int64) (freed int64) {
	if b == nil {
		return 0
	}

	before := b.freed.Load()
	b.evict(bytes)
	if bytes > 0 && b.freed.Load() == before {
		b.releaseRuns()
		b.evict(bytes)
	}
	return b.freed.Load() - before
}

// Clear removes all entries that are not in use, and returns them.
func (b *Budget) Clear() (removed []Entry) {
	if b == nil {
		return nil
	}

	b.endIdleProcesses()
	b.brief.releaseAll()
	for _, r := range b.allSurpluses() {
		removed = append(removed, r.Clear()...)
	}
	return append(removed, b.evict(math.MaxInt64)...)
}

func (b *Budget) evict(bytes int64) (removed []Entry) {
	defer b.trimIfDue()
	b.evicting.Lock()
	defer b.evicting.Unlock()

	// An entry may hold others, as an image holds its layers. So each removal can add candidates.
	tried := map[ref]bool{}
	for bytes > 0 {
		candidates := slices.DeleteFunc(b.unused(), func(it item) bool { return tried[it.ref()] })
		if len(candidates) == 0 {
			break
		}

		for _, it := range candidates {
			tried[it.ref()] = true
			freed := b.remove(it)
			if freed > 0 || it.Bytes == 0 {
				removed = append(removed, it.Entry)
			}

			bytes -= freed
			if bytes <= 0 {
				break
			}
		}
	}
	return removed
}

// ref identifies an entry.
type ref struct {
	cache Cache
	key   string
}

func (it item) ref() ref { return ref{it.cache, it.Key} }

// unused returns the entries that are not in use, the least recently used one first.
func (b *Budget) unused() []item {
	return slices.DeleteFunc(b.items(), func(it item) bool { return it.InUse })
}

func (b *Budget) remove(it item) (freed int64) {
	freed = it.cache.Remove(it.Key)
	b.freed.Add(freed)
	return freed
}
