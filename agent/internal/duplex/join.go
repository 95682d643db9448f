package duplex

import (
	"context"
	"io"
	"net"
)

// Join copies data in both directions between s and conn until both directions have ended or ctx is
// done, and then closes both. It returns the error from copying to conn. If that copy didn't
// complete, conn is reset instead of closed normally.
func (s *Stream) Join(ctx context.Context, conn net.Conn) error {
	return s.JoinThrough(ctx, conn, conn)
}

// JoinThrough is like Join, but reads from source, which is a wrapper around conn.
func (s *Stream) JoinThrough(ctx context.Context, conn net.Conn, source io.Reader) error {
	// Make a reset the default, so that the peer also gets one if this process dies.
	setLinger(conn, lingerReset)

	stop := context.AfterFunc(ctx, func() {
		s.cancel(ErrLost)
		conn.Close()
	})
	defer stop()

	sent := make(chan struct{})
	go func() {
		defer close(sent)

		if _, err := io.Copy(s, source); err != nil {
			s.cancel(err)
			s.Close()
			return
		}
		s.CloseWrite()
	}()

	_, err := io.Copy(conn, s)
	if err == nil {
		setLinger(conn, lingerDeliver)
		closeWrite(conn)
	}

	// A program that has stopped reading may still answer.
	select {
	case <-sent:
	case <-s.ctx.Done():
	}

	conn.Close()
	<-sent
	s.Close()
	return err
}

// The arguments of SetLinger decide what Close does with unsent bytes.
const (
	lingerReset   = 0
	lingerDeliver = -1
)

func setLinger(conn net.Conn, seconds int) {
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
		tcp.SetLinger(seconds) // fails only on a closed connection
	}
}

// closeWrite lets the other end of conn read io.EOF.
func closeWrite(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		half.CloseWrite()
		return
	}
	conn.Close()
}
