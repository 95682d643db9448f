package duplex

import (
	"context"
	"io"
	"net"
)

// Join copies between s and conn until both directions have ended, or ctx has. It then closes both. The error is that
// of the direction to conn.
func (s *Stream) Join(ctx context.Context, conn net.Conn) error {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()

	sent := make(chan struct{})
	go func() {
		defer close(sent)

		if _, err := io.Copy(s, conn); err != nil {
			s.Close()
			return
		}
		s.CloseWrite()
	}()

	_, err := io.Copy(conn, s)
	if err == nil {
		closeWrite(conn)
	}

	// A program that has stopped reading may still answer.
	select {
	case <-sent:
	case <-s.ctx.Done():
	}

	s.Close()
	conn.Close()
	<-sent
	return err
}

// closeWrite lets the other end of conn read io.EOF.
func closeWrite(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		half.CloseWrite()
		return
	}
	conn.Close()
}
