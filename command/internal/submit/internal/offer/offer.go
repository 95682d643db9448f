// Package offer lets a task read the command's standard input, without taking it from a shell loop
// or another program if the task doesn't.
//
// It peeks at up to 64 KiB, and sends that. It consumes input, and sends more, only when the worker
// reports that the task has read it (see package tasks/exec/offered). The offset of a file never
// moves.
package offer

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"io"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks/store/stream"
)

const (
	peekBytes = 64 << 10

	// Waiting for each report would limit a large input to 64 KiB in a round trip. So after exactBytes,
	// the input may be sent and consumed ahead of the task, by a part of what the task has read.
	exactBytes = 256 << 10
	aheadPart  = 4

	retryPause  = 250 * time.Millisecond
	lastTimeout = 5 * time.Second
)

// source is an input that can be read without consuming it.
type source interface {
	// peek waits for data, and copies what follows the consumed part to p.
	peek(ctx context.Context, p []byte) (int, error)
	// consume drops n bytes that peek has returned.
	consume(n int64) error
}

// Offer is the standard input of one job. A nil *Offer offers nothing.
type Offer struct {
	Name string // of the stream

	client *client.Client
	source source

	stop    context.CancelFunc
	running sync.WaitGroup

	sent, consumed int64 // belong to the goroutine that sends

	mu       sync.Mutex
	progress stream.Progress
	changed  chan struct{} // closed and replaced when progress changes
}

// Begin offers stdin through the agent. It returns nil if that isn't possible for this kind of file,
// or if the agent doesn't accept the offer. The caller must call End.
func Begin(ctx context.Context, c *client.Client, stdin *os.File) *Offer {
	from := sourceOf(stdin)
	if from == nil {
		return nil
	}

	name := make([]byte, 32)
	rand.Read(name)
	o := &Offer{Name: hex.EncodeToString(name), client: c, source: from, changed: make(chan struct{})}

	ctx, o.stop = context.WithCancel(ctx)
	accepted := make(chan error, 1)
	o.running.Go(func() { o.run(ctx, accepted) })

	if err := <-accepted; err != nil {
		o.stop()
		o.running.Wait()
		return nil
	}
	return o
}

// run serves the offer. As long as nothing has been consumed, it can repeat it after a restart of the agent.
func (o *Offer) run(ctx context.Context, accepted chan<- error) {
	var first sync.Once
	for {
		err := o.serve(ctx, func() { first.Do(func() { accepted <- nil }) })
		first.Do(func() { accepted <- err })
		if o.HasBeenRead() {
			return
		}

		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return
		}
	}
}

// serve sends the input and follows the task's progress, until the connection to the agent ends.
func (o *Offer) serve(ctx context.Context, accepted func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var sending sync.WaitGroup
	var begin sync.Once
	err := o.client.WatchStream(ctx, o.Name, func(p stream.Progress) {
		o.update(p)
		begin.Do(func() {
			accepted()
			sending.Go(func() { o.send(ctx, cancel) })
		})
	})

	cancel()
	sending.Wait()
	return err
}

// send writes the stream. After an error it withdraws the offer, so that the task doesn't wait for more.
func (o *Offer) send(ctx context.Context, withdraw func()) {
	o.sent = 0

	// net/http may go on reading a body after the request has ended, so it doesn't get the source itself.
	r, w := io.Pipe()
	var copying sync.WaitGroup
	copying.Go(func() {
		_, err := io.CopyBuffer(w, transfer.WithLateEnd(&paced{ctx: ctx, offer: o}), make([]byte, peekBytes))
		w.CloseWithError(err)
	})

	if err := o.client.PutStream(ctx, o.Name, r); err != nil {
		withdraw()
	}
	r.Close()
	copying.Wait()
}

func (o *Offer) update(p stream.Progress) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.progress.Opened = o.progress.Opened || p.Opened
	o.progress.ReadBytes = max(o.progress.ReadBytes, p.ReadBytes)
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *Offer) state() (stream.Progress, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.progress, o.changed
}

// WasTaken reports whether a worker has given the input to the task.
func (o *Offer) WasTaken() bool {
	if o == nil {
		return false
	}

	p, _ := o.state()
	return p.Opened
}

// HasBeenRead reports whether the task has read from its input.
func (o *Offer) HasBeenRead() bool {
	if o == nil {
		return false
	}

	p, _ := o.state()
	return p.ReadBytes > 0
}

// End withdraws the offer, and consumes what the task has read. It reports whether a task has had
// the input.
func (o *Offer) End() (wasTaken bool) {
	if o == nil {
		return false
	}

	// The last report may still be on its way here.
	ctx, cancel := context.WithTimeout(context.Background(), lastTimeout)
	defer cancel()
	if last, err := o.client.StreamProgress(ctx, o.Name); err == nil {
		o.update(last)
	}

	o.stop()
	o.running.Wait()

	p, _ := o.state()
	o.consumeUpTo(min(p.ReadBytes, o.sent)) // an error only leaves more for the next reader
	return p.Opened
}

func (o *Offer) consumeUpTo(offset int64) error {
	n := offset - o.consumed
	if n <= 0 {
		return nil
	}

	o.consumed = offset
	return o.source.consume(n)
}

// paced reads an offer's source no faster than the task does.
type paced struct {
	ctx   context.Context
	offer *Offer
}

func (r *paced) Read(p []byte) (int, error) {
	o := r.offer
	for {
		progress, changed := o.state()
		allowed := progress.ReadBytes
		if allowed >= exactBytes {
			allowed += allowed / aheadPart
		}
		if o.sent <= allowed {
			break
		}

		select {
		case <-changed:
		case <-r.ctx.Done():
			return 0, r.ctx.Err()
		}
	}

	if err := o.consumeUpTo(o.sent); err != nil {
		return 0, err
	}

	n, err := o.source.peek(r.ctx, p[:min(len(p), peekBytes)])
	o.sent += int64(n)
	return n, err
}

// file is a regular file, from an offset on.
type file struct {
	f      *os.File
	offset int64
}

func (f *file) peek(_ context.Context, p []byte) (int, error) {
	n, err := f.f.ReadAt(p, f.offset)
	if n > 0 {
		return n, nil
	}
	return 0, err
}

func (f *file) consume(n int64) error {
	f.offset += n
	return nil
}

// sourceOf returns nil for a file that can't be read without consuming it.
func sourceOf(stdin *os.File) source {
	info, err := stdin.Stat()
	if err != nil {
		return nil
	}
	if !info.Mode().IsRegular() {
		return pipeOf(stdin, info.Mode())
	}

	offset, err := stdin.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil
	}
	return &file{stdin, offset}
}
