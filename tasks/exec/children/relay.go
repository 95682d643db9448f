package children

import (
	"io"
	"os"
	"sync"
)

const (
	relayBufferBytes = 32 << 10
	// maxPipeBytes is the most that an unprivileged process can make a pipe hold.
	maxPipeBytes = 1 << 20
)

// relay passes a stream of an interpreter on to the current call. Output between calls is dropped.
//
// A process writes the output of a call before its result. So the output is complete when the result has arrived and the
// pipe is empty, and the stream needs no mark at the end of a call.
type relay struct {
	pipe    *os.File
	limit   int64 // bytes of each call; 0: no limit
	started sync.Once
	reader  sync.WaitGroup

	mu      sync.Mutex // is held from a read to the end of its write
	buffer  []byte
	to      io.Writer // nil: no call runs
	written int64     // by the process during this call
}

func newRelay(pipe *os.File, limit int64) *relay {
	return &relay{pipe: pipe, limit: limit, buffer: make([]byte, relayBufferBytes)}
}

// attach begins a call. The first call also gets the output since the start of the process.
func (r *relay) attach(to io.Writer) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.to = to
	r.written = 0
	r.started.Do(func() { r.reader.Go(r.follow) })
}

// follow passes output on until the stream ends.
func (r *relay) follow() {
	whenReadable(r.pipe, func() (n int, err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.passLocked()
	})
}

// detach ends a call, and returns the number of bytes that it has written.
func (r *relay) detach() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()

	for left := maxPipeBytes; left > 0; { // a thread of the process may write for ever
		n, _ := r.passLocked()
		if n == 0 {
			break
		}
		left -= n
	}

	r.to = nil
	return r.written
}

// passLocked passes on one piece of the output that is in the pipe now, and returns its length.
func (r *relay) passLocked() (int, error) {
	n, err := readNow(r.pipe, r.buffer)

	allowed := int64(n)
	if r.limit > 0 {
		allowed = min(allowed, max(0, r.limit-r.written))
	}
	r.written += int64(n)

	write(r.to, r.buffer[:allowed])
	return n, err
}

func (r *relay) close() {
	r.pipe.Close()
	r.reader.Wait()
}
