package interpreter

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// valuePipes connect the agent to the thread in a Python process that serves the results kept in
// that process (see _kept.py). Each request is one line:
//
//	send NAME   the answer is the byte 1 and the value, or the byte 0 if the process lacks it
//	free NAME   has no answer
type valuePipes struct {
	requests *os.File
	answers  *os.File
	theirs   []*os.File // the process's ends of requests and answers

	reading sync.Mutex // held during Read, because the answers share a pipe

	mu       sync.Mutex // guards isClosed, and calls of freeing.Go
	isClosed bool
	freeing  sync.WaitGroup
}

// lastReadsTimeout is how long the agent may spend reading the remaining values from a process that
// is about to end.
const lastReadsTimeout = 30 * time.Second

var errValueIsGone = errors.New("its process no longer has the value")

func openValuePipes() (*valuePipes, error) {
	theirRequests, requests, errRequests := os.Pipe()
	answers, theirAnswers, errAnswers := os.Pipe()

	p := &valuePipes{requests: requests, answers: answers, theirs: []*os.File{theirRequests, theirAnswers}}
	if err := errors.Join(errRequests, errAnswers); err != nil {
		p.close()
		return nil, fmt.Errorf("open the pipes for values: %w", err)
	}
	return p, nil
}

// Read passes the named value to use. It implements inprocess.Process, and blocks while a running
// call holds Python's global interpreter lock.
func (p *valuePipes) Read(name string, size int64, use func(io.Reader) error) error {
	p.reading.Lock()
	defer p.reading.Unlock()

	if _, err := fmt.Fprintln(p.requests, "send", name); err != nil {
		return err
	}

	var found [1]byte
	if _, err := io.ReadFull(p.answers, found[:]); err != nil {
		return err
	}
	if found[0] == 0 {
		return errValueIsGone
	}

	value := &io.LimitedReader{R: p.answers, N: size}
	if err := use(value); err != nil {
		io.Copy(io.Discard, value) // skip to the next answer; if this fails, so does the next Read
		return err
	}
	if value.N > 0 {
		return io.ErrUnexpectedEOF
	}
	return nil
}

// Free implements inprocess.Process.
func (p *valuePipes) Free(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if !p.isClosed {
		p.freeing.Go(func() { fmt.Fprintln(p.requests, "free", name) }) // it fails only if the process ends
	}
}

// endReadsAfter makes all calls of Read fail after a time.
func (p *valuePipes) endReadsAfter(d time.Duration) {
	deadline := time.Now().Add(d)
	p.requests.SetDeadline(deadline)
	p.answers.SetDeadline(deadline)
}

// close closes the pipes, which aborts any writes that Free has started, and waits for those
// writes. It may be called twice.
func (p *valuePipes) close() {
	p.mu.Lock()
	p.isClosed = true
	p.mu.Unlock()

	p.requests.Close()
	p.answers.Close()
	for _, f := range p.theirs {
		f.Close()
	}
	p.freeing.Wait()
}
