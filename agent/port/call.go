package port

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
)

// A node whose firewall blocks incoming connections can still dial out. To connect to it, another
// node creates a Token and gets it delivered by some other route. The node behind the firewall then
// dials, and sends the preamble and the token:
//
//	offset  size  field
//	0       4     "\x5dSCM"
//	4       1     version, currently 1
//	5       16    token
//
// From then on, both ends behave as if the node that created the token had dialled. In a pool with
// a secret, a TLS handshake follows, in which that node is the client.
//
// If both nodes block incoming connections, both dial a third node and send it the same token. The
// third node joins the two connections.

// CallMagic is the first byte of a connection that was requested with a Token.
const CallMagic = 0x5D

const callPreamble = "\x5dSCM\x01"

// Token identifies a connection that a node has asked another one to open.
type Token [16]byte

// Expected stands for one or two connections that other nodes were asked to open with a Token.
type Expected struct {
	Token Token

	port *Port
	conn chan net.Conn // buffered for all expected connections; senders hold Port.mu
	left int           // connections that have not arrived; guarded by Port.mu
}

// NewToken returns a random token.
func NewToken() (t Token) {
	rand.Read(t[:])
	return t
}

// Expect makes a token with which another node can open one connection, see DialToken. Call Close to
// stop waiting for the connection.
func (p *Port) Expect() *Expected { return p.expect(NewToken(), 1) }

// ExpectTwo expects two connections with a token that another node has made. It returns nil if the
// token is in use.
func (p *Port) ExpectTwo(t Token) *Expected { return p.expect(t, 2) }

func (p *Port) expect(t Token, n int) *Expected {
	e := &Expected{Token: t, port: p, conn: make(chan net.Conn, n), left: n}

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.expected[t] != nil {
		return nil
	}
	p.expected[t] = e
	return e
}

// Conn returns a channel that receives the connection when the other node has opened it. The
// receiver owns the connection, and uses it as if it had dialled. No TLS handshake has taken place
// yet; call Port.Secure for that.
func (e *Expected) Conn() <-chan net.Conn { return e.conn }

// Close forgets the token, and closes connections that were not received.
func (e *Expected) Close() {
	e.port.mu.Lock()
	if e.port.expected[e.Token] == e {
		delete(e.port.expected, e.Token)
	}
	e.port.mu.Unlock()

	dropAll(e.conn)
}

// claim hands c to the Expected that is waiting for token t. It returns false if there is none.
func (p *Port) claim(c net.Conn, t Token) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	e := p.expected[t]
	if e == nil {
		return false
	}

	e.left--
	if e.left == 0 {
		delete(p.expected, t)
	}
	e.conn <- c
	return true
}

// readToken reads the preamble and the token of an expected connection.
func readToken(c net.Conn) (t Token, err error) {
	var b [len(callPreamble)]byte
	if _, err := io.ReadFull(c, b[:]); err != nil {
		return t, err
	}
	if string(b[:]) != callPreamble {
		return t, errNoToken
	}

	_, err = io.ReadFull(c, t[:])
	return t, err
}

var errNoToken = errors.New("the connection names no token")

// DialToken opens a connection to the node at addr, "ip:port", which expects it with this token.
func (p *Port) DialToken(ctx context.Context, addr string, t Token) (net.Conn, error) {
	c, err := p.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}

	if _, err := c.Write(append([]byte(callPreamble), t[:]...)); err != nil {
		drop(c)
		return nil, err
	}
	return c, nil
}

// Admit handles a connection that DialToken opened as if it were incoming, that is, as if the other
// node had dialled.
func (p *Port) Admit(c net.Conn) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.ctx.Err() != nil {
		drop(c)
		return net.ErrClosed
	}
	p.admit(c)
	return nil
}
