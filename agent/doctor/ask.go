package doctor

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/exec/errno"
)

// What classifies what an Asker found at an address.
type What byte

// The results of an Asker.
const (
	NotAsked    What = iota
	Node             // an agent that answers this host
	Secured          // an agent with a secret, where this host has none
	Unsecured        // an agent without a secret, where this host has one
	OtherSecret      // an agent with a different secret
	Expired          // an agent whose certificate is not valid at this host's time
	HangsUp          // a program that closes the connection without an answer
	NotAgent         // another program
	Refused          // the host answers, but no program listens at the port
	NoAnswer         // connections are dropped, or there is no such host
	NoHost           // the system can't reach the host; Answer.Err says why
	NotAllowed       // this node must not connect to the address; Answer.Err says why
)

// Process identifies a running agent. It is the answer to a request for NodePath.
type Process struct {
	ID   string `json:"id"`
	Boot string `json:"boot"`
	Name string `json:"name"`
}

// Answer is the result of a request to an address.
type Answer struct {
	What    What
	Process // set if What is Node
	// Ahead is how far the other host's clock is ahead of this host's. It is valid only if Dated is
	// set.
	Ahead time.Duration
	Dated bool
	Err   error // the error behind What, if there is one
}

// Asker identifies the program that listens at an address. Its fields must not change once it is in
// use.
type Asker struct {
	// May returns an error if this node must not connect to "ip:port". nil allows all addresses.
	May func(addr string) error
	// Dial connects to "ip:port" over TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Secure performs the TLS handshake for HTTP in a pool with a secret. It is nil if this node
	// has no secret.
	Secure func(ctx context.Context, c net.Conn) (net.Conn, error)
}

const (
	dialTimeout   = 2 * time.Second
	answerTimeout = 2 * time.Second

	// NodePath is the path at which a node says who it is.
	NodePath = "/scagent/v1/node"
	// secured is how a node with a secret begins its response to plain HTTP.
	secured = "this pool has a secret"
)

// Ask connects to an address and identifies the program there.
func (a *Asker) Ask(ctx context.Context, at netip.AddrPort) Answer { return a.ask(ctx, at, 0) }

// Large reports whether the agent at an address answers a request that fills several packets.
func (a *Asker) Large(ctx context.Context, at netip.AddrPort) bool {
	return a.ask(ctx, at, 4<<10).What == Node
}

// ask identifies the program at an address, using a request that is padded with ballast bytes.
func (a *Asker) ask(ctx context.Context, at netip.AddrPort, ballast int) Answer {
	if a.May != nil {
		if err := a.May(at.String()); err != nil {
			return Answer{What: NotAllowed, Err: err}
		}
	}

	c, err := a.dial(ctx, at)
	if err != nil {
		return notReached(err)
	}
	if a.Secure == nil {
		return request(ctx, c, at, ballast)
	}

	s, err := a.Secure(ctx, c)
	if err != nil {
		c.Close()
	} else {
		answer := request(ctx, s, at, ballast)
		if err = answer.Err; err == nil {
			return answer
		}
	}

	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		return Answer{What: Expired, Err: err}
	}

	// Try again without TLS, to learn whether the node has a different secret or none.
	if c, err = a.dial(ctx, at); err != nil {
		return notReached(err)
	}
	answer := request(ctx, c, at, ballast)
	switch answer.What {
	case Node:
		answer.What = Unsecured
	case Secured:
		answer.What = OtherSecret
	}
	return answer
}

func (a *Asker) dial(ctx context.Context, at netip.AddrPort) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return a.Dial(ctx, at.String())
}

// notReached classifies the error of a dial.
func notReached(err error) Answer {
	var timeout net.Error
	what := NoHost
	switch {
	case errno.Is(err, syscall.ECONNREFUSED):
		what = Refused
	case errno.Is(err, syscall.ECONNRESET): // the connection was reset as soon as it opened
		what = HangsUp
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.As(err, &timeout) && timeout.Timeout():
		what = NoAnswer
	}
	return Answer{What: what, Err: err}
}

// request asks the node at the other end of c for its identity, and closes c.
func request(ctx context.Context, c net.Conn, at netip.AddrPort, ballast int) Answer {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	c.SetDeadline(time.Now().Add(answerTimeout))
	text := fmt.Sprintf("GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\nX-Ballast: %s\r\n\r\n", NodePath, at, strings.Repeat("x", ballast))
	io.WriteString(c, text) // after an error, reading fails too
	res, err := http.ReadResponse(bufio.NewReader(c), nil)

	var timeout net.Error
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errno.Is(err, syscall.ECONNRESET), errno.Is(err, syscall.EPIPE):
		return Answer{What: HangsUp, Err: err}
	case errors.As(err, &timeout) && timeout.Timeout():
		return Answer{What: NotAgent, Err: errSilent}
	case err != nil:
		return Answer{What: NotAgent, Err: err}
	}
	defer res.Body.Close()

	now := time.Now()
	body, _ := io.ReadAll(io.LimitReader(res.Body, 4<<10)) // an incomplete body is checked below
	var node Process
	switch {
	case strings.HasPrefix(string(body), secured):
		return Answer{What: Secured}
	case res.StatusCode != http.StatusOK || json.Unmarshal(body, &node) != nil || node.ID == "":
		return Answer{What: NotAgent, Err: fmt.Errorf("it answered %.80q", res.Status)}
	}

	answer := Answer{What: Node, Process: node}
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		answer.Ahead = date.Sub(now).Round(time.Second)
		answer.Dated = true
	}
	return answer
}
