package duplex

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
)

// ErrLost is the error of a stream whose connection has ended.
var ErrLost = errors.New("the connection was closed")

// Conn is one end of a connection.
type Conn struct {
	// The streams 0 to 2 exist from the start.
	Control  *Stream
	Standard *Stream // standard input in one direction, standard output in the other
	Stderr   *Stream

	raw    io.ReadWriteCloser
	accept Acceptor
	ctx    context.Context
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup

	moved atomic.Int64 // bytes that were read from or written to any stream

	// sendBuffer contains the one buffer in which frames are encoded. It doubles as a lock: a
	// sender takes the buffer out while it writes to raw.
	sendBuffer chan []byte

	// mu guards the fields below. It is not held over I/O.
	mu      sync.Mutex
	streams map[uint32]*Stream
	next    uint32
}

// Acceptor serves a stream that the other end has opened, and must close it. ctx is canceled when
// the connection ends.
type Acceptor func(ctx context.Context, s *Stream)

// New returns a Conn that starts reading from raw, and closes raw when ctx is done. Only one end
// may open streams. That end passes nil for accept.
func New(ctx context.Context, raw io.ReadWriteCloser, accept Acceptor) *Conn {
	c := &Conn{raw: raw, accept: accept, sendBuffer: make(chan []byte, 1), streams: map[uint32]*Stream{}}
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	c.sendBuffer <- nil

	c.Control = c.addNext()
	c.Standard = c.addNext()
	c.Stderr = c.addNext()

	c.wg.Go(func() {
		err := c.receive()
		c.cancel(fmt.Errorf("%w: %v", ErrLost, err)) // io.EOF would look like the end of a stream
	})
	c.wg.Go(func() {
		<-c.ctx.Done()
		raw.Close()
	})
	return c
}

// Done is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.ctx.Done() }

// Close ends the connection, and waits for all calls of the Acceptor to return. Data that was
// already received can still be read.
func (c *Conn) Close() {
	c.cancel(ErrLost)
	c.wg.Wait()
}

// Open starts a stream. It does not wait for an answer.
func (c *Conn) Open() *Stream {
	s := c.addNext()
	c.send(frame{typ: frameOpen, stream: s.number}) // if the connection is lost, using the stream reports it
	return s
}

func (c *Conn) addNext() *Stream {
	c.mu.Lock()
	defer c.mu.Unlock()

	s := newStream(c, c.next)
	c.streams[s.number] = s
	c.next++
	return s
}

func (c *Conn) forget(s *Stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.streams, s.number)
}

// send writes a frame. After an error, receive still delivers the frames that have arrived, and then ends the connection.
func (c *Conn) send(f frame) error {
	b := f.appendTo(<-c.sendBuffer)
	_, err := c.raw.Write(b)
	c.sendBuffer <- b[:0]

	if err != nil {
		return fmt.Errorf("%w: %v", ErrLost, err)
	}
	return nil
}

// receive delivers frames until the connection fails.
func (c *Conn) receive() error {
	r := bufio.NewReader(c.raw)
	var buf [maxBodyBytes]byte

	for {
		f, err := readFrame(r, &buf)
		if err != nil {
			return err
		}
		if err := c.deliver(f); err != nil {
			return err
		}
	}
}

// deliver passes a frame to its stream. It never blocks.
func (c *Conn) deliver(f frame) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	s, exists := c.streams[f.stream]
	switch {
	case exists:
		return s.deliver(f)
	case f.typ != frameOpen:
		return nil // this end has closed the stream
	case c.accept == nil:
		return errors.New("the other end may not open streams")
	}

	s = newStream(c, f.stream)
	c.streams[s.number] = s
	c.wg.Go(func() { c.accept(c.ctx, s) })
	return nil
}
