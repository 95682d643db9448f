package home

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"strings"
	"sync"
	"time"
)

// dialTimeout limits the wait for a connection to a socket.
const dialTimeout = 5 * time.Second

var (
	errOtherNetNS   = errors.New("that agent is in another network namespace")
	errUnknownNetNS = errors.New("that agent hasn't announced its network namespace yet")
)

// Dialer connects to an agent that Find returned. When an agent ends, an agent in another network
// namespace can take over its number at any time, so the Dialer checks every connection before
// returning it. It is safe for concurrent use.
type Dialer struct {
	env *Env

	mu        sync.Mutex // guards the fields below
	agent     Agent
	connected bool // a connection has succeeded, so no other agent may replace this one
}

// Dialer returns a Dialer for an agent that Find returned.
func (e *Env) Dialer(a *Agent) *Dialer { return &Dialer{env: e, agent: *a} }

// Dial opens a connection to an agent of this network namespace. It follows an agent that has
// restarted under another number.
func (d *Dialer) Dial(ctx context.Context) (net.Conn, error) {
	d.mu.Lock()
	agent := d.agent
	connected := d.connected
	d.mu.Unlock()

	c, err := d.connect(ctx, agent)
	if err == nil {
		return c, nil
	}

	for other := range d.env.agents() {
		moved := other.Up && other.ID == agent.ID
		eligible := moved || !connected // Find may have read the announcement of a dead agent
		isLesser := other.isProgram() && !agent.isProgram()
		if !eligible || isLesser || other.Socket == agent.Socket {
			continue
		}

		c, otherErr := d.connect(ctx, other)
		if otherErr == nil {
			return c, nil
		}
	}
	return nil, err
}

// connect opens a connection to a. If that succeeds, later connections go to a too.
func (d *Dialer) connect(ctx context.Context, a Agent) (net.Conn, error) {
	c, err := d.env.dialInNetNS(ctx, a.Socket)
	if err != nil {
		return nil, err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.agent = a
	d.connected = true
	return c, nil
}

// dialInNetNS connects to a socket, and fails unless its agent is in the network namespace of this
// process. It sends nothing.
func (e *Env) dialInNetNS(ctx context.Context, socket string) (net.Conn, error) {
	own, err := e.NetNS()
	if err != nil {
		return nil, err
	}

	dialer := net.Dialer{Timeout: dialTimeout}
	c, err := dialer.DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, err
	}

	ns, err := listenerNetNS(c.(*net.UnixConn), socket)
	if err != nil {
		c.Close()
		return nil, errUnknownNetNS
	}
	if ns != own {
		c.Close()
		return nil, errOtherNetNS
	}
	return c, nil
}

// listenerNetNS returns the network namespace of the agent at the other end of c.
//
// An agent removes its predecessor's announcement before it listens, so an announcement that is
// read after connecting can't be stale. If there is none, because the agent is starting or its disk
// is full, listenerNetNS asks the kernel.
func listenerNetNS(c *net.UnixConn, socket string) (uint64, error) {
	var a Announcement
	announced := ReadJSON(strings.TrimSuffix(socket, ".sock")+".json", &a)
	if announced {
		return a.NetNS, nil
	}
	return peerNetNS(c)
}

// mayBeInNetNS reports whether a is in the network namespace ns, or might be but can't be checked
// for lack of permission.
func (e *Env) mayBeInNetNS(a Agent, ns uint64) bool {
	if a.Up {
		return a.NetNS == ns
	}

	c, err := e.dialInNetNS(context.Background(), a.Socket)
	if err != nil {
		return errors.Is(err, fs.ErrPermission) // Find reports the missing permission
	}
	c.Close()
	return true
}
