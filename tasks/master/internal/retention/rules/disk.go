package rules

const (
	// Step is the least space that is freed at a time, so that not every task has to free some.
	Step = 1 << 20

	// Reserve is the free space that output leaves for results. It is also the most that is freed for data of unknown size.
	Reserve = 16 << 20
)

// roomOnDisk returns the bytes for data that must leave as much free as it takes.
func roomOnDisk(free, taken int64) int64 { return free/2 + taken/2 }

// Shortage is the space that a disk lacks.
type Shortage struct {
	Bytes int64

	IsUpperBound bool // the writer does not know its size, and asks again
	IsDivisible  bool // any part helps, because several writes wait
}

// ForShortage returns what a full disk removes. That is nothing if all of the stock would not be enough.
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
	if going[Records] > 0 { // single records rarely free a page of the journal
		going[Records] = max(going[Records], Step, stock[Records]/8)
	}
	return going
}

// ForReplicas returns what goes ahead of a shortage, given the free bytes of the fullest keeper. Keepers remove files too
// late for a write that needs the room.
func ForReplicas(stock Stock, leastFree int64) Stock {
	delivered := stock.Delivered()
	return delivered.Take(delivered.Sum() - roomOnDisk(leastFree, delivered.Sum()))
}
