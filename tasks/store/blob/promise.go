package blob

import (
	"context"
	"math"
	"sync"
	"syscall"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/store/fulldisk"
)

// promises counts the space that transfers in progress will take.
type promises struct {
	mu    sync.Mutex
	bytes int64
	ended chan struct{} // closed when a promise ends; nil if nobody waits for that
}

// Promise waits until the disk has space for files that the caller is about to receive, in addition
// to the space promised to other callers. The caller must call done after the transfer. Promise
// returns ErrFull if the files alone don't fit, even after Config.MakeRoom has freed
// space.
//
// The reported free space doesn't reflect quotas. If probe is true, Promise therefore also
// allocates the space for a moment.
func (d Disk) Promise(ctx context.Context, files []*tasks.Content, probe bool) (done func(), err error) {
	s := d.s
	for {
		n := s.missingBytes(files)
		free := s.Disk.FreeBytes()

		fits := n <= free
		if fits && probe {
			fits = s.canAllocate(n)
		}
		if !fits {
			if made := s.roomFor(n); !made {
				return nil, s.writeError(syscall.ENOSPC)
			}
			continue
		}

		otherEnded := s.promised.add(n, free)
		if otherEnded == nil {
			return func() { s.promised.remove(n) }, nil
		}

		select {
		case <-otherEnded:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// missingBytes returns the total size of files, minus the partial data that broken transfers have
// left.
func (s *Store) missingBytes(files []*tasks.Content) (n int64) {
	for _, c := range files {
		size := c.Size
		if partial := s.lookup(incoming + c.Blob); partial != nil {
			size -= partial.size
		}
		n += min(max(size, 0), tooLargeBytes-n)
	}
	return n
}

// FreeBytes returns the free space on the store's disk, or math.MaxInt64 if that is unknown.
func (d Disk) FreeBytes() int64 {
	if err := fulldisk.Check(d.s.dir); err != nil {
		return 0
	}

	u, err := disk.Usage(d.s.dir)
	if err != nil || u.Total == 0 {
		return math.MaxInt64
	}
	return int64(min(u.Free, math.MaxInt64))
}

// canAllocate tries to allocate n bytes, and returns false if the disk is too full. It ignores
// other errors, which the transfer will report.
func (s *Store) canAllocate(n int64) bool {
	in, err := s.begin("")
	if err != nil {
		return true
	}
	defer in.discard()
	return !errno.DiskFull(reserve(in.f, 0, n))
}

// add promises n bytes to the caller and returns nil, if they fit into free along with the other
// promises. Otherwise it returns a channel that is closed when another promise ends.
func (p *promises) add(n, free int64) (otherEnded <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if n <= free-p.bytes {
		p.bytes += n
		return nil
	}

	if p.ended == nil {
		p.ended = make(chan struct{})
	}
	return p.ended
}

func (p *promises) remove(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.bytes -= n
	if p.ended != nil {
		close(p.ended)
		p.ended = nil
	}
}
