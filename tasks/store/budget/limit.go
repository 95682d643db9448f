package budget

import (
	"math"

	"github.com/shirou/gopsutil/v4/disk"
)

const (
	// By default, unused entries take at most 1/diskDivisor of the disk, and at most 1/freeDivisor
	// of the space that would be free without them.
	diskDivisor = 4
	freeDivisor = 2

	// fallbackBytes is the default limit on a file system that reports no size.
	fallbackBytes = 10 << 30
)

// Disk describes a file system. A TotalBytes of 0 means that both values are unknown.
type Disk struct {
	TotalBytes int64
	FreeBytes  int64
}

func measure(dir string) Disk {
	u, err := disk.Usage(dir)
	if err != nil {
		return Disk{}
	}

	const most = math.MaxInt64 / 2 // sums must not overflow
	return Disk{TotalBytes: int64(min(u.Total, most)), FreeBytes: int64(min(u.Free, most))}
}

// Limit returns how many bytes the unused entries may take at present.
func (b *Budget) Limit() int64 {
	if b == nil {
		return math.MaxInt64
	}
	if b.cfg.Bytes >= 0 {
		return b.cfg.Bytes
	}

	d := b.disk()
	if d.TotalBytes == 0 {
		return fallbackBytes
	}
	return min(d.TotalBytes/diskDivisor, (d.FreeBytes+b.UnusedBytes())/freeDivisor)
}

// Exceeded reports whether Trim may have something to remove. It does not wait for a removal.
func (b *Budget) Exceeded() bool {
	unused := b.UnusedBytes()
	return unused > 0 && unused > b.Limit()
}
