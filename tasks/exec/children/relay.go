package children

import (
	"io"
	"os"
	"sync"
)

const (
	relayBufferBytes = 32 << 10
	// maxPipeBytes is the largest capacity that an unprivileged process can give a pipe.
	maxPipeBytes = 1 << 20
)

// relay forwards an interpreter's standard output or error to the current call. Output between
// calls is dropped.
//
// An interpreter writes the output of a call before it sends the result. The output is therefore
// complete once the result has been received and the pipe is empty, so the stream needs no
// end-of-call marker.
type relay struct {
	pipe    *os.File
	limit   int64 // the most bytes forwarded per call; 0: no limit
	started sync.Once
	reader  sync.WaitGroup

	mu      sync.Mutex // held from each read until its bytes have been written
	buffer  []byte
	to      io.Writer // the current call's writer; nil between calls
	written int64     // bytes that the process has written during this call
}

func newRelay(pipe *os.File, limit int64) *relay {
	return &relay{pipe: pipe, limit: limit, buffer: make([]byte, relayBufferBytes)}
}

// attach starts forwarding output to a new call's writer. The first call also receives everything
// printed since the process started.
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

// detach forwards the output that is still in the pipe, and then disconnects the call's writer. It
// returns the number of bytes that the process wrote during the call.
func (r *relay) detach() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()

	for left := maxPipeBytes; left > 0; { // bounded, because a thread of the process may keep writing
		n, _ := r.passLocked()
		if n == 0 {
			break
		}
		left -= n
	}

	r.to = nil
	return r.written
}

// passLocked forwards one buffer of the output that is already in the pipe, and returns the number
// of bytes read.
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
