package journal

import (
	"fmt"
	"math"
	"math/bits"
	"time"
)

// maxMappedBytes32 is how large Try may make the database on a 32-bit system. bbolt maps the whole
// file, and doubles the mapping beyond 1 GiB, for which a 32-bit process lacks the address space.
// The rest of that GiB is left for Write.
const maxMappedBytes32 = 768 << 20

// defaultMappedBytes returns how much of the database Try may fill on this system.
func defaultMappedBytes() int64 {
	if bits.UintSize == 32 {
		return maxMappedBytes32
	}
	return math.MaxInt64
}

// MaxRetainedBytes returns how many bytes of records a caller should retain at most on this system, so that new
// records fit. bbolt may leave half of each page empty.
func MaxRetainedBytes() int64 { return defaultMappedBytes() / 3 }

// MaxRetainedBytes returns the result of the package's MaxRetainedBytes, for callers that use the
// journal through an interface.
func (j *Journal) MaxRetainedBytes() int64 { return MaxRetainedBytes() }

// Shortage describes the space that is missing for new data, so that a caller can tell whether removing old data helps.
type Shortage struct {
	// Bytes is how much must be freed before Try accepts the data. It is 0 if a lack of space does
	// not explain a failure.
	Bytes int64
	// Reserved is the part of Bytes that is needed only to keep Config.MinFree free. Write doesn't
	// need it, because it may use that reserve.
	Reserved int64
	// MinValueBytes is how long a value must be for its removal to free the kind of space that is
	// missing. Removing a value of at most this length only frees pages inside the database.
	MinValueBytes int
	// Delay is how long removed data may continue to take up space.
	Delay time.Duration
	// Exempt says that no old data may be removed, for example because other hosts have space for
	// the new data.
	Exempt bool
}

// Shortage returns how much space is missing to store the records rs, plus fileBytes of files that
// the caller stores on the same disk.
func (j *Journal) Shortage(rs []Record, fileBytes int64) Shortage {
	var recordBytes int64
	for _, r := range rs {
		recordBytes += recordCost
		if len(r.Value) > j.cfg.FileBytes {
			fileBytes += int64(len(r.Value))
		} else {
			recordBytes += int64(len(r.Value))
		}
	}

	// Free pages in the database can take records, but not files.
	var s Shortage
	free := min(FreeBytes(j.cfg.Dir), math.MaxInt64/2)
	if fileBytes > 0 {
		s.MinValueBytes = j.cfg.FileBytes
	} else {
		free += j.spareBytes.Load()
	}
	s.Bytes = max(recordBytes+fileBytes+j.cfg.MinFree-free, 0)
	s.Reserved = min(s.Bytes, j.cfg.MinFree)

	if s.Bytes == 0 && len(rs) > 0 {
		return Shortage{Bytes: max(recordBytes-j.mappable(), 0)}
	}
	return s
}

// mappable returns how many bytes Try may add before the database is too large to map.
func (j *Journal) mappable() int64 {
	if j.cfg.mappedBytes == 0 {
		return math.MaxInt64
	}
	return j.cfg.mappedBytes - j.usedBytes.Load()
}

// checkMappable returns ErrFull if the database cannot grow by n bytes.
func (j *Journal) checkMappable(n int64) error {
	if n <= j.mappable() {
		return nil
	}
	return fmt.Errorf("%w: the database in %s has reached %d MiB, the limit on a 32-bit system; hint: wait for some tasks to finish",
		ErrFull, j.cfg.Dir, j.cfg.mappedBytes>>20)
}
