package jobs

import (
	"io"
	"sync"
)

// maxReplayBytes is the size of the largest task list that can be resent to a new leader. A larger
// submission fails if the leader changes.
const maxReplayBytes = 16 << 20

// replay lets several requests each read the same body from its beginning. It is safe for
// concurrent use, since a request that has failed may still be reading.
type replay struct {
	// mu guards the fields below. It is held while source is read.
	mu     sync.Mutex
	source io.Reader
	read   int64  // bytes read from source
	kept   []byte // all that was read, or nil if that exceeds maxReplayBytes
	err    error  // the error that source returned
}

// open returns a reader of the whole body, or an error if its beginning is gone.
func (p *replay) open() (io.Reader, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.read > maxReplayBytes {
		return nil, notAccepted(uploadBroken)
	}
	return &replayReader{replay: p}, nil
}

type replayReader struct {
	*replay
	at int64
}

func (r *replayReader) Read(b []byte) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	switch {
	case r.at == r.read:
		n, err = r.readSourceLocked(b)
	case r.kept == nil:
		err = notAccepted(uploadBroken)
	default:
		n = copy(b, r.kept[r.at:])
	}
	r.at += int64(n)
	return n, err
}

func (p *replay) readSourceLocked(b []byte) (n int, err error) {
	if p.err != nil {
		return 0, p.err
	}

	n, p.err = p.source.Read(b)
	p.read += int64(n)
	if p.read <= maxReplayBytes {
		p.kept = append(p.kept, b[:n]...)
	} else {
		p.kept = nil
	}
	return n, p.err
}
