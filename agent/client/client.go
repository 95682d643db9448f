package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/exec/errno"
)

// Client sends requests to one agent. Create one with Find or New. Its methods may be called from
// any goroutine.
type Client struct {
	addr                    string // the address as shown to the user; constant
	base                    string // the prefix of every URL; constant
	token                   token  // constant
	http                    *http.Client
	stop                    func()              // ends the server of ForHandler; may be nil
	notices                 bool                // set by Notify
	byJob                   bool                // set by ByJob
	sources                 string              // set by WithSources
	packing                 string              // set by WithPacking
	syntax                  string              // set by WithSyntax
	headerName, headerValue string              // an extra header, set by withHeader
	view                    string              // set by WithView
	owner                   *ownership.Identity // set by OwnedBy and Mine; nil lists the jobs of all owners

	incomplete     *func() // set by OnIncomplete; a pointer, so that Client stays comparable
	missingReplica *func() // set by OnMissingReplica
}

// Notify makes the agent include notices, which are messages for the user, in the event streams of
// submitted tasks. They are off by default. Call Notify before the first request.
func (c *Client) Notify() { c.notices = true }

var dialer = net.Dialer{Timeout: 5 * time.Second}

// New returns a client for the agent at addr, which is unix:///path/of/socket or
// http://127.0.0.1:PORT. It returns an error if addr is invalid or not on this host, but doesn't
// connect yet.
//
// Over TCP, the client sends the agent's token. It reads the token from the file named by
// $SCAGENT_TOKEN_FILE, or else from the token file of the agent at that address.
func New(addr string) (*Client, error) {
	if socket, ok := strings.CutPrefix(addr, "unix://"); ok {
		if !filepath.IsAbs(socket) {
			return nil, badAddr(addr, "the path must be absolute")
		}
		return NewDial(addr, func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "unix", socket) }), nil
	}

	u, tcp, err := parseURL(addr)
	if err != nil {
		return nil, err
	}

	t, tcp, err := findToken(u.Hostname(), tcp)
	if err != nil {
		return nil, err
	}

	// Dial the address that was checked, because the name could resolve to another one later.
	c := NewDial(addr, func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", tcp.String()) })
	c.base = "http://" + u.Host
	c.token = t
	return c, nil
}

// NewDial returns a client that uses dial to open connections, for example to an in-memory
// listener. addr is the name of the agent in errors.
func NewDial(addr string, dial func(ctx context.Context) (net.Conn, error)) *Client {
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			c, err := dial(ctx)
			if err != nil {
				return nil, notReached(addr, err)
			}
			return c, nil
		},
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     30 * time.Second,
		DisableCompression:  true,
	}

	return &Client{
		addr: addr,
		base: "http://scagent",
		http: &http.Client{
			Transport:     transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

// Find returns a client for the agent at addr (see New). If addr is empty, it uses $SCAGENT_ADDR.
// If that is empty too, it looks for a running agent on this host, and returns the error of
// home.Find if it can't select one. A client found that way connects only to an agent in this
// network namespace.
func Find(addr string) (*Client, error) {
	if addr = cmp.Or(addr, os.Getenv("SCAGENT_ADDR")); addr != "" {
		return New(addr)
	}

	env := home.OSEnv()
	a, err := env.Find()
	if err != nil {
		return nil, err
	}

	switch {
	case env.NoSockets && a.HTTP == "":
		return nil, errors.New("can't reach the agent: this system has no Unix sockets, and the agent doesn't serve HTTP; hint: start the agent with -http 127.0.0.1:0")
	case env.NoSockets:
		return New(a.HTTP)
	}
	return NewDial("unix://"+a.Socket, env.Dialer(a).Dial), nil
}

// Addr returns the address of the agent.
func (c *Client) Addr() string { return c.addr }

// Close closes idle connections. For a client from ForHandler, it also stops the in-memory server.
// It may be called more than once.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	if c.stop != nil {
		c.stop()
	}
}

// NoAnswerError is returned if the client can't connect to the agent, usually because none is
// running at the address.
type NoAnswerError struct {
	// Addr is the agent's address.
	Addr string
	// Err is the error from connecting.
	Err error
}

// Error describes the failure, with a hint for the user.
func (e *NoAnswerError) Error() string {
	if !errors.Is(e.Err, os.ErrNotExist) && !errno.Is(e.Err, syscall.ECONNREFUSED) {
		return fmt.Sprintf("can't reach an agent at %s: %v; hint: check that it's running, or choose another with -addr", e.Addr, e.Err)
	}
	return fmt.Sprintf(`no agent is running at %s (%v); hint: start one with "scagent agent", or choose another with -addr`, e.Addr, e.Err)
}

// Unwrap returns e.Err.
func (e *NoAnswerError) Unwrap() error { return e.Err }

// notReached explains why a connection could not be opened.
func notReached(addr string, err error) error {
	if sys, ok := errors.AsType[*os.SyscallError](err); ok {
		err = sys.Err // without the name of the system call
	}

	if socket, ok := strings.CutPrefix(addr, "unix://"); ok && errors.Is(err, os.ErrPermission) {
		return home.NoAccess(socket)
	}

	return &NoAnswerError{Addr: addr, Err: err}
}
