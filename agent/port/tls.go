package port

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/exec/errno"
)

// ALPN returns the protocol name of the sort within TLS (RFC 7301), which is empty for SortTLS and
// SortCalled.
func (s Sort) ALPN() string {
	return [sorts]string{"sc-gossip/1", "sc-link/1", "http/1.1", "", ""}[s]
}

// sortOfALPN returns the sort of a protocol name. A client that names no protocol speaks HTTP.
func sortOfALPN(protocol string) Sort {
	for _, s := range []Sort{SortGossip, SortLink} {
		if protocol == s.ALPN() {
			return s
		}
	}
	return SortHTTP
}

// DialAs connects to addr, "ip:port", to speak the protocol sort. If client is not nil, DialAs
// performs a TLS handshake within Config.FirstByteTimeout, and selects the protocol by ALPN.
// Otherwise the first byte that the caller sends selects the protocol.
func (p *Port) DialAs(ctx context.Context, sort Sort, addr string, client *tls.Config) (net.Conn, error) {
	c, err := p.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return p.Secure(ctx, sort, c, client)
}

// Secure performs the client side of a TLS handshake on a connection that was dialled or came from
// Expect, and selects the protocol sort by ALPN. It closes c if the handshake fails. If client is
// nil, it returns c unchanged.
func (p *Port) Secure(ctx context.Context, sort Sort, c net.Conn, client *tls.Config) (net.Conn, error) {
	if client == nil {
		return c, nil
	}

	if want := []string{sort.ALPN()}; !slices.Equal(client.NextProtos, want) {
		client = client.Clone()
		client.NextProtos = want
	}

	ctx, cancel := context.WithTimeout(ctx, p.config.FirstByteTimeout)
	defer cancel()
	s := tls.Client(c, client)
	if err := s.HandshakeContext(ctx); err != nil {
		drop(c)
		return nil, &HandshakeError{c.RemoteAddr(), err}
	}
	return s, nil
}

// HandshakeError is returned if the TLS handshake with an address fails, which usually means that
// the program there is not the wanted node.
type HandshakeError struct {
	Addr net.Addr
	Err  error
}

func (e *HandshakeError) Error() string {
	return fmt.Sprintf("TLS handshake with %s failed: %v (do both hosts have the same secret? scagent invite pairs them)", e.Addr, e.Err)
}

func (e *HandshakeError) Unwrap() error { return e.Err }

// handshake performs the server's side of a TLS handshake, within Config.FirstByteTimeout.
func (p *Port) handshake(c net.Conn) (net.Conn, Sort, error) {
	ctx, cancel := context.WithTimeout(context.Background(), p.config.FirstByteTimeout)
	defer cancel()

	s := tls.Server(c, p.config.TLS)
	if err := s.HandshakeContext(ctx); err != nil {
		p.warnStranger(c, err)
		return c, SortTLS, err
	}
	return s, sortOfALPN(s.ConnectionState().NegotiatedProtocol), nil
}

// plainHTTP is the answer to HTTP without TLS if Config.TLS is set.
const plainHTTP = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\nContent-Length: 42\r\n\r\nthis pool has a secret: use https instead\n"

// warnStranger logs that a connection does not satisfy Config.TLS. The line helps people who have
// set up a node with another secret or without one. warnStranger limits the number of lines, and
// does not log connections that were closed or fell silent.
func (p *Port) warnStranger(c net.Conn, err error) {
	// A host with another secret notices that first and tells its own user, as it does before pairing.
	var alert *net.OpError
	hasRefusedUs := errors.As(err, &alert) && alert.Op == "remote error"
	if isTimeout(err) || isHangUp(err) || hasRefusedUs {
		return
	}

	p.unproved.Do(func() {
		p.config.log().Warn("port: refused a connection that didn't prove it has the secret",
			"from", c.RemoteAddr(), "err", err)
	})
}

// isHangUp reports whether err means that one side closed the connection.
func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) ||
		errno.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, net.ErrClosed)
}

// refusePlain closes a connection without TLS. HTTP clients get an answer.
func (p *Port) refusePlain(c net.Conn, sort Sort) {
	if sort != SortHTTP {
		p.warnStranger(c, errors.New("it doesn't use TLS, so it may have no secret"))
		p.refuse(c, RefusedPlain)
		return
	}

	p.counts.refused[RefusedPlain].Add(1)
	c.SetDeadline(time.Now().Add(time.Second))
	io.WriteString(c, plainHTTP)
	if w, ok := c.(interface{ CloseWrite() error }); ok {
		w.CloseWrite()
		// Unread data would cause a reset, which can overtake the answer.
		io.Copy(io.Discard, io.LimitReader(c, 64<<10))
	}
	c.Close()
}
