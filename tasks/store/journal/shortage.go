package journal

import (
	"fmt"
	"math"
	"math/bits"
	"time"
)

// maxMappedBytes32 is how much of the database Try may fill on a system with 32 bits. bbolt maps the whole file, and
// doubles the mapping after 1 GiB, for which such a process has no addresses. The rest of that GiB is left to Write.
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

// MaxRetainedBytes is the function of that name, for callers that know a journal by an interface.
func (j *Journal) MaxRetainedBytes() int64 { return MaxRetainedBytes() }

// Shortage describes the space that is missing for new data, so that a caller can tell whether removing old data helps.
type Shortage struct {
	// Bytes must be freed before Try accepts the data. It is 0 if the free space does not explain a failure.
	Bytes int64
	// Reserved is the part of Bytes that only Try needs. Write may use the reserve.
	Reserved int64
	// MinValueBytes is the length above which a removed value frees the missing kind of space. A shorter value only
	// frees pages within the database.
	MinValueBytes int
	// Delay is how long removed data may still take space.
	Delay time.Duration
	// Exempt forbids a removal, because other hosts have room for the data.
	Exempt bool
}

// Shortage returns what is missing for records, and for files that the caller stores on the same disk.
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

	// Free pages of the database hold records, but no files.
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
