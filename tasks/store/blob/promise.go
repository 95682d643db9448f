package blob

import (
	"context"
	"math"
	"sync"
	"syscall"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/errno"
	"github.com/scagent/scagent/tasks/store/fulldisk"
)

// promises counts the space that transfers in progress will take.
type promises struct {
	mu    sync.Mutex
	bytes int64
	ended chan struct{} // closed when a promise ends; nil if nobody waits for that
}

// Promise returns when the disk has room for files that the caller is about to receive, beside those of other promises.
// The caller calls done after the transfer. The error is ErrFull if the files alone do not fit, even with the help of SetRoom.
//
// The free space does not show a quota. So with probe, Promise also allocates the space for a moment.
func (s *Store) Promise(ctx context.Context, files []*tasks.Content, probe bool) (done func(), err error) {
	for {
		n := s.missingBytes(files)
		free := s.FreeDiskBytes()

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

// missingBytes returns the size of files without the parts that broken transfers have left.
func (s *Store) missingBytes(files []*tasks.Content) (n int64) {
	for _, c := range files {
		size := c.Size
		if part := s.lookup(incoming + c.Blob); part != nil {
			size -= part.size
		}
		n += min(max(size, 0), tooLargeBytes-n)
	}
	return n
}

// FreeDiskBytes returns the free space of the disk, or the largest number if that is unknown.
func (s *Store) FreeDiskBytes() int64 {
	if err := fulldisk.Check(s.dir); err != nil {
		return 0
	}

	u, err := disk.Usage(s.dir)
	if err != nil || u.Total == 0 {
		return math.MaxInt64
	}
	return int64(min(u.Free, math.MaxInt64))
}

// canAllocate reports false if the file system refuses n bytes. Other errors are left to the transfer.
func (s *Store) canAllocate(n int64) bool {
	in, err := s.begin("")
	if err != nil {
		return true
	}
	defer in.discard()
	return !errno.DiskFull(reserve(in.f, 0, n))
}

// add promises n of the free bytes, and returns nil. If others were promised too many, it returns a channel to wait for.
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
