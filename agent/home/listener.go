package home

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/scagent/scagent/tasks/exec/account"
)

// Listener is an agent's API socket. It accepts connections from permitted users, and closes all
// others. The socket's mode also keeps other users out, but isn't enough: it can be changed, and an
// open socket can be passed to another process.
type Listener struct {
	uid     int // the agent's user, who may connect, as may root
	gid     int // the group whose members may connect, or -1
	refused atomic.Uint64

	path   func() string
	socket atomic.Pointer[net.UnixListener] // swapped by replace
	closed atomic.Bool
}

// Accept waits for the next connection of a user that may use the socket.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		socket := l.socket.Load()
		c, err := socket.AcceptUnix()
		if err != nil && l.socket.Load() != socket {
			continue // it was replaced
		}
		if err != nil {
			return nil, err
		}

		p, err := peerOf(c, l.gid >= 0)
		switch {
		case errors.Is(err, errNoPeers):
			return &conn{UnixConn: c, user: func() string { return "" }, ownsAgent: l.gid < 0}, nil
		case err == nil && l.admits(p):
			user := sync.OnceValue(func() string { return userName(p.uid) })
			return &conn{UnixConn: c, user: user, ownsAgent: l.isOwner(p)}, nil
		}

		l.refused.Add(1)
		c.Close()
	}
}

// Refused returns how many connections were closed because their user isn't permitted.
func (l *Listener) Refused() uint64 { return l.refused.Load() }

// Close closes the socket. Home.Release removes its file.
func (l *Listener) Close() error {
	l.closed.Store(true)
	return l.socket.Load().Close()
}

// Addr returns the socket's current address. The underlying net.UnixListener knows only the path at
// which it was created.
func (l *Listener) Addr() net.Addr { return &net.UnixAddr{Name: l.path(), Net: "unix"} }

// replace switches to a new socket, after the old socket's file was removed. Accepted connections
// stay open.
func (l *Listener) replace(by *net.UnixListener) {
	old := l.socket.Swap(by)
	old.SetUnlinkOnClose(false) // the name belongs to the new socket
	old.Close()

	if l.closed.Load() { // Close may have closed only the old one
		by.Close()
	}
}

func (l *Listener) admits(p peer) bool {
	inGroup := l.gid >= 0 && slices.Contains(p.gids, uint32(l.gid))
	return l.isOwner(p) || inGroup
}

func (l *Listener) isOwner(p peer) bool { return p.uid == 0 || p.uid == l.uid }

// conn is a connection of an admitted user.
type conn struct {
	*net.UnixConn
	user      func() string // returns "" if the system doesn't report the user
	ownsAgent bool
}

// OwnsAgent reports whether the connection comes from the agent's own user or from root.
func (c *conn) OwnsAgent() bool { return c.ownsAgent }

// User returns the name of the user that opened the connection.
func (c *conn) User() string { return c.user() }

func userName(uid int) string {
	number := strconv.Itoa(uid)
	if u, err := account.User(number); err == nil {
		return u.Username
	}
	return number
}

// peer is the user that opened a connection, as the kernel recorded it at that time.
type peer struct {
	uid  int      // effective
	gids []uint32 // effective and supplementary
}

// errNoPeers is returned on systems that do not report the peer. There, only the mode of the
// socket restricts access.
var errNoPeers = errors.New("this system does not identify the user of a connection")

// peerOf returns the user that opened a connection. If groups is false, it may omit the
// supplementary groups.
func peerOf(c *net.UnixConn, groups bool) (p peer, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return p, err
	}

	cerr := raw.Control(func(fd uintptr) { p, err = socketPeer(int(fd), groups) })
	return p, cmp.Or(err, cerr)
}
