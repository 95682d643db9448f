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
	"github.com/scagent/scagent/tasks/errno"
	"github.com/scagent/scagent/tasks/ownership"
)

// Client sends requests to one agent. Its methods may be called from any goroutine.
type Client struct {
	addr                    string // as the user knows it; constant
	base                    string // begins every URL; constant
	token                   token  // constant
	http                    *http.Client
	stop                    func()              // ends the server of ForHandler; may be nil
	notices                 bool                // see Notify
	byJob                   bool                // see ByJob
	sources                 string              // see WithSources
	packing                 string              // see WithPacking
	syntax                  string              // see WithSyntax
	headerName, headerValue string              // see withHeader
	view                    string              // see WithView
	owner                   *ownership.Identity // see OwnedBy; nil: all

	incomplete *func() // see OnIncomplete; a pointer, so that a Client is comparable
}

// Notify requests notices in the streams of submitted tasks: messages for the user. Call it before
// the first request.
func (c *Client) Notify() { c.notices = true }

var dialer = net.Dialer{Timeout: 5 * time.Second}

// New returns the client of an address: unix:///path/of/socket, or http://127.0.0.1:PORT, to which
// it sends the token of the agent there. It does not connect.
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

	// It dials the address that was checked, because the name could resolve to another one later.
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

// Find returns the client of the address, or of SCAGENT_ADDR if the address is empty. If both are
// empty, it returns the client of the agent that home.Find selects, or the error of home.Find.
// That client connects only to an agent of this network namespace.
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

// Close closes idle connections, and ends the server of ForHandler. It may be called twice.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	if c.stop != nil {
		c.stop()
	}
}

// NoAnswerError is the error when no agent listens at an address.
type NoAnswerError struct {
	Addr string
	Err  error
}

func (e *NoAnswerError) Error() string {
	if !errors.Is(e.Err, os.ErrNotExist) && !errno.Is(e.Err, syscall.ECONNREFUSED) {
		return fmt.Sprintf("can't reach an agent at %s: %v; hint: check that it's running, or choose another with -addr", e.Addr, e.Err)
	}
	return fmt.Sprintf(`no agent is running at %s (%v); hint: start one with "scagent agent", or choose another with -addr`, e.Addr, e.Err)
}

func (e *NoAnswerError) Unwrap() error { return e.Err }

// notReached explains why a connection could not be opened.
func notReached(addr string, err error) error {
	var sys *os.SyscallError
	if errors.As(err, &sys) {
		err = sys.Err // without the name of the system call
	}

	if socket, ok := strings.CutPrefix(addr, "unix://"); ok && errors.Is(err, os.ErrPermission) {
		return home.NoAccess(socket)
	}

	return &NoAnswerError{Addr: addr, Err: err}
}
