package membership

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// The methods in this file help to find out why a member is missing.

// ErrCluster is returned if the node at an address belongs to another cluster.
var ErrCluster = errors.New("a node of another cluster")

// Ping pings a member over UDP, or through its relays, and waits for the ack. It tries twice.
func (p *Pool) Ping(node string) error {
	m := p.view.get(node)
	if m == nil {
		return fmt.Errorf("ping %q: %w", node, ErrUnknownMember)
	}
	if !p.running() {
		return fmt.Errorf("ping %q: %w", node, ErrNotRunning)
	}
	var err error
	for range 2 {
		if _, err = p.list.Ping(gossipName(m.ID, m.Boot), net.UDPAddrFromAddrPort(GossipAddr(m.ID))); err == nil {
			return nil
		}
	}
	return err
}

// Resolve returns the addresses of a seed, which has one of the forms of Config.Seeds. It may ask a
// tracker.
func (p *Pool) Resolve(ctx context.Context, text string) ([]netip.AddrPort, error) {
	sd, err := parseSeed(text)
	if err != nil {
		return nil, err
	}
	return p.resolve(ctx, sd)
}

// CheckSeed returns an error if text has none of the forms of Config.Seeds.
func CheckSeed(text string) error {
	_, err := parseSeed(text)
	return err
}

// CheckCluster checks whether the node at an address belongs to this cluster, without joining it. It
// returns ErrCluster if the node closes the connection, as nodes of other clusters do, or ErrVersion.
func (p *Pool) CheckCluster(ctx context.Context, at netip.AddrPort) error {
	if err, found := p.incompatible.get(at, versionRetryDelay); found {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, streamHeaderTimeout)
	defer cancel()
	c, err := p.request(ctx, at, emptyPushPull(p.transport.guard.label))
	if err != nil {
		return err
	}
	defer c.Close()
	var first [1]byte
	_, err = io.ReadFull(c, first[:])
	switch {
	case err == nil && messageType(first[0]) == msgPushPull:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && !closedByPeer(err):
		return err
	}
	if older := p.askVersion(at); older != nil {
		return older
	}
	return ErrCluster
}

// hasSecret reports whether the node at an address, which closed the connection, belongs to a pool with a
// secret. Such a node answers plain HTTP with an error that says so.
func (p *Pool) hasSecret(at netip.AddrPort) bool {
	ctx, cancel := context.WithTimeout(p.ctx, streamHeaderTimeout)
	defer cancel()
	c, err := p.request(ctx, at, fmt.Appendf(nil, "GET /scagent/v1/node HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", at))
	if err != nil {
		return false
	}
	defer c.Close()
	answer, _ := io.ReadAll(io.LimitReader(c, 4<<10)) // an error after the response does not matter
	return strings.HasPrefix(string(answer), "HTTP/1.1 400 ") && strings.Contains(string(answer), "this pool has a secret")
}

// request connects to the node at an address and sends b. The connection is closed when ctx ends.
func (p *Pool) request(ctx context.Context, at netip.AddrPort, b []byte) (net.Conn, error) {
	c, err := p.config.Dial(ctx, "", at.String())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	if _, err := c.Write(b); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// emptyPushPull returns a push/pull without members, after a memberlist label.
func emptyPushPull(label []byte) []byte {
	b := append(slices.Clone(label), byte(msgPushPull))
	return append(b, "\x83\xa5Nodes\x00\xacUserStateLen\x00\xa4Join\xc2"...)
}
