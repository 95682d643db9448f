package duplex

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
)

// Refusal is the error of a stream that the other end has closed with a reason.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Stream carries bytes in both directions.
type Stream struct {
	conn   *Conn
	number uint32
	ctx    context.Context // ends with the connection, and when either end closes the stream
	cancel context.CancelCauseFunc

	// mu guards the fields below. It is not held over I/O. Lock order: Conn.mu, then Stream.mu.
	mu         sync.Mutex
	changed    sync.Cond
	arrived    bytes.Buffer // received but not yet read; at most windowBytes
	ended      bool         // the other end has finished writing
	uncredited int          // bytes read that haven't been credited back to the writer yet
	window     int          // bytes that may be written
}

func newStream(c *Conn, number uint32) *Stream {
	s := &Stream{conn: c, number: number, window: windowBytes}
	s.changed.L = &s.mu
	s.ctx, s.cancel = context.WithCancelCause(c.ctx)

	context.AfterFunc(s.ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.changed.Broadcast()
	})
	return s
}

func (s *Stream) deliver(f frame) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.changed.Broadcast()

	switch f.typ {
	case frameData:
		if s.arrived.Len()+len(f.body) > windowBytes {
			return errors.New("the other end exceeds its window")
		}
		s.arrived.Write(f.body)
	case frameCredit:
		s.window = min(s.window+creditBytes, windowBytes)
	case frameEnd:
		s.ended = true
	case frameClose:
		s.cancel(closeError(f.body))
	default:
		return fmt.Errorf("unexpected frame of type %d", f.typ)
	}
	return nil
}

func closeError(reason []byte) error {
	if len(reason) == 0 {
		return io.ErrClosedPipe
	}
	return Refusal(reason)
}

// Read reads from the stream. It returns all the data that was received before it returns an error.
// The error is io.EOF only if the other end called CloseWrite.
func (s *Stream) Read(p []byte) (int, error) {
	n, credits, err := s.awaitBytes(p)
	s.conn.moved.Add(int64(n))

	for range credits {
		s.send(frameCredit, nil) // a later Read reports a lost connection
	}
	return n, err
}

// awaitBytes waits for data and copies it into p. It also returns how many credit frames the caller
// must send to the writer.
func (s *Stream) awaitBytes(p []byte) (n, credits int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for s.arrived.Len() == 0 {
		if s.ended {
			return 0, 0, io.EOF
		}
		if err := context.Cause(s.ctx); err != nil {
			return 0, 0, err
		}
		s.changed.Wait()
	}

	n = copy(p, s.arrived.Next(len(p)))
	s.uncredited += n
	credits = s.uncredited / creditBytes
	s.uncredited %= creditBytes
	return n, credits, nil
}

// Write blocks while the window is full.
func (s *Stream) Write(p []byte) (written int, err error) {
	for written < len(p) {
		n, err := s.awaitWindow(len(p) - written)
		if err != nil {
			return written, err
		}

		if err := s.send(frameData, p[written:written+n]); err != nil {
			return written, err
		}
		written += n
		s.conn.moved.Add(int64(n))
	}
	return written, nil
}

// awaitWindow waits until the window is open, reserves up to want bytes of it for one frame, and
// returns how many it reserved.
func (s *Stream) awaitWindow(want int) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for s.window == 0 && s.ctx.Err() == nil {
		s.changed.Wait()
	}

	n := min(want, s.window, maxBodyBytes)
	s.window -= n
	return n, context.Cause(s.ctx)
}

// CloseWrite ends this direction of the stream.
func (s *Stream) CloseWrite() error { return s.send(frameEnd, nil) }

// Close ends both directions. The other end can still read what was written.
func (s *Stream) Close() { s.Refuse("") }

// Refuse closes the stream with a reason, which the other end receives as a Refusal error.
func (s *Stream) Refuse(reason string) {
	s.cancel(io.ErrClosedPipe)
	s.conn.forget(s)
	s.send(frameClose, []byte(reason[:min(len(reason), maxBodyBytes)])) // a lost connection closes the stream too
}

func (s *Stream) send(typ frameType, body []byte) error {
	return s.conn.send(frame{typ: typ, stream: s.number, body: body})
}
