package budget

import "slices"

// Surplus is data that doesn't count towards the budget's limit, but is removed on a full disk if
// emptying the caches isn't enough. An implementation must be comparable, and safe for concurrent
// use.
type Surplus interface {
	// Bytes returns the size of the data. It does not block.
	Bytes() int64

	// Free removes about n bytes, waits until the space is free, and returns the amount freed.
	Free(n int64) int64

	// Entries lists the data that Clear would remove. Clear removes that data and returns its
	// entries.
	Entries() []Entry
	Clear() []Entry
}

// AddSurplus lets the budget remove r's data when the disk is full, until remove is called.
func (b *Budget) AddSurplus(r Surplus) (remove func()) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.surpluses = append(b.surpluses, r)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()

		b.surpluses = slices.DeleteFunc(slices.Clone(b.surpluses), func(other Surplus) bool { return other == r })
	}
}

func (b *Budget) allSurpluses() []Surplus {
	if b == nil {
		return nil
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	return b.surpluses
}

// SpareBytes returns the size of the unused entries and of the surpluses.
func (b *Budget) SpareBytes() int64 {
	bytes := b.UnusedBytes()
	for _, r := range b.allSurpluses() {
		bytes += r.Bytes()
	}
	return bytes
}

func (b *Budget) freeSurpluses(bytes int64) (freed int64) {
	for _, r := range b.allSurpluses() {
		if freed < bytes && r.Bytes() > 0 {
			freed += r.Free(bytes - freed)
		}
	}

	if freed > 0 {
		b.freed.Add(freed)
	}
	return freed
}
