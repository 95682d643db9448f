package rules

const (
	// Step is the least space that is freed at a time from the caches or from records, so that not
	// every task has to free some.
	Step = 1 << 20

	// Reserve is the free space that output leaves for results. It is also the most delivered data
	// that is removed at a time for a write of unknown size.
	Reserve = 16 << 20
)

// roomOnDisk returns the most bytes that some data may use if it must leave as much space free as
// it occupies. taken is the data's current size.
func roomOnDisk(free, taken int64) int64 { return free/2 + taken/2 }

// Shortage describes how much more disk space is needed.
type Shortage struct {
	Bytes int64

	IsUpperBound bool // the writer doesn't know its size, and will ask again
	IsDivisible  bool // freeing any amount helps, because several writes are waiting
}

// ForShortage returns how many bytes to remove from each class to relieve the shortage s. It
// normally selects nothing if removing all of stock wouldn't be enough.
func ForShortage(stock Stock, s Shortage) Stock {
	stock[Listed] = 0

	missing := max(s.Bytes, 1)
	if delivered := stock.Delivered(); s.IsUpperBound && delivered.Sum() > 0 {
		return delivered.Take(min(missing, Reserve))
	}
	if stock.Sum() < missing && !s.IsDivisible {
		return Stock{}
	}

	going := stock.Take(missing)
	if going[Records] > 0 { // removing a few records rarely frees a page of the journal
		going[Records] = max(going[Records], Step, stock[Records]/8)
	}
	return going
}

// ForReplicas returns how many bytes to remove from each class before the keepers run out of space.
// leastFree is the free space on the fullest keeper. The removal must happen in advance, because
// keepers delete files too late to help a write that needs the space.
func ForReplicas(stock Stock, leastFree int64) Stock {
	delivered := stock.Delivered()
	return delivered.Take(delivered.Sum() - roomOnDisk(leastFree, delivered.Sum()))
}
