package proctable

import "time"

// maxIDsPerSecond is an upper bound on how many process ids any kernel can assign in a second.
const maxIDsPerSecond = 1 << 17

// census is a reading of the kernel's process counters, which are slower to read than the last id.
type census struct {
	limit int // the value at which ids wrap around, or 0 if unknown
	tasks int // ids in use, including thread ids
	forks int // forks since boot, including new threads
}

// idTracker follows the kernel's assignment of process ids.
type idTracker struct {
	readLast   func() (int, bool) // the id that was assigned last
	readCensus func() census
	clock      func() time.Duration

	last int // the last id that was read, or 0 if unknown

	census   census
	censusAt time.Duration
	assigned int // ids assigned since the census
}

func newIDTracker() idTracker {
	return idTracker{readLast: readLastID, readCensus: readCensus, clock: Clock}
}

// next returns the ids that the kernel has assigned since the previous call, and whether that list
// is certain to be complete. If it isn't, next returns the most recent ids, because their processes
// may not appear in a listing of /proc yet.
func (t *idTracker) next() (ids []int, areAll bool) {
	before := t.last
	now := t.clock()

	last, ok := t.readLast()
	if !ok {
		t.last = 0
		return nil, false
	}
	t.last = last

	count := last - before
	t.assigned += count
	areAll = before != 0 && count >= 0 && count <= maxNewIDs

	// The time is read again, because this goroutine may have been held up before it read the id.
	if !areAll || t.clock()-t.censusAt >= t.census.fastestCircle() {
		present := t.readCensus()
		areAll = areAll && t.census.explains(present, t.assigned)

		t.census = present
		t.censusAt = now
		t.assigned = 0
	}

	if !areAll {
		count = maxNewIDs
	}
	return t.latest(count), areAll
}

// latest returns up to count of the most recently assigned ids, ending with t.last.
func (t *idTracker) latest(count int) []int {
	ids := make([]int, 0, count)
	for id := t.last - count + 1; id <= t.last; id++ {
		switch {
		case id > 0:
			ids = append(ids, id)
		case id < 0 && id+t.census.limit > t.last:
			ids = append(ids, id+t.census.limit)
		}
	}
	return ids
}

// fastestCircle returns the shortest time in which the kernel could assign all free ids and so wrap
// all the way around.
func (c census) fastestCircle() time.Duration {
	return time.Duration(c.limit-c.tasks) * time.Second / maxIDsPerSecond
}

// explains reports whether the forks between c and a later census prove that the last id advanced
// by only assigned, without also wrapping all the way around.
func (c census) explains(later census, assigned int) bool {
	if c.limit == 0 || c.limit != later.limit {
		return false
	}

	// A failed fork uses up an id too, but isn't counted. Many failed forks would show up as more
	// new ids than forks.
	forks := later.forks - c.forks
	return assigned <= forks && forks < (c.limit-c.tasks)/2
}
