package membership

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"

	"github.com/scagent/scagent/membership/internal/guard"
)

// The methods in this file help to find out why a member is missing.

// ErrCluster is for scagent's own use. [Pool.CheckCluster] returns it if the node at an address
// belongs to another cluster.
var ErrCluster = errors.New("that agent belongs to another cluster")

// Ping is for scagent's own use. It pings the member with the given id over UDP or through its
// relays, and returns an error if two attempts get no answer. The error wraps [ErrUnknownMember] if
// there is no such member, or [ErrNotRunning] if the Pool isn't running.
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
		_, err = p.list.Ping(guard.Name(m.ID, m.Boot), net.UDPAddrFromAddrPort(GossipAddr(m.ID)))
		if err == nil {
			return nil
		}
	}
	return err
}

// Resolve is for scagent's own use. It returns the addresses that a seed stands for, and may query
// DNS or a tracker to find them. text must have one of the forms listed at Config.Seeds.
func (p *Pool) Resolve(ctx context.Context, text string) ([]netip.AddrPort, error) {
	sd, err := parseSeed(text)
	if err != nil {
		return nil, err
	}
	return p.config.resolve(ctx, sd)
}

// CheckSeed is for scagent's own use. It returns an error unless text is a valid address to join,
// in one of the forms listed at Config.Seeds.
func CheckSeed(text string) error {
	_, err := parseSeed(text)
	return err
}

// CheckCluster is for scagent's own use. It checks whether the node at an address belongs to this
// cluster, without joining it. It returns [ErrCluster] if the node closes the connection, as nodes
// of other clusters do.
func (p *Pool) CheckCluster(ctx context.Context, at netip.AddrPort) error {
	answers, err := p.answersPushPull(ctx, at, p.transport.guard.Label)
	if answers || err != nil {
		return err
	}
	return ErrCluster
}

// hasSecret reports whether the node at an address, which closed the connection, belongs to a pool with a
// secret. Such a node answers plain HTTP with an error that says so.
func (p *Pool) hasSecret(at netip.AddrPort) bool {
	request := fmt.Appendf(nil, "GET /scagent/v1/node HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", at)
	answer, _ := p.ask(p.ctx, at, request, 4<<10)
	return bytes.HasPrefix(answer, []byte("HTTP/1.1 400 ")) && bytes.Contains(answer, []byte("this pool has a secret"))
}

// ask sends a request to the node at an address, and returns at most limit bytes of the answer. It is no error if
// the node closes the connection instead.
func (p *Pool) ask(ctx context.Context, at netip.AddrPort, request []byte, limit int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, guard.StreamHeaderTimeout)
	defer cancel()

	c, err := p.config.Dial(ctx, "", at.String())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	context.AfterFunc(ctx, func() { c.Close() })

	if _, err := c.Write(request); err != nil {
		return nil, err
	}

	answer, err := io.ReadAll(io.LimitReader(c, limit))
	if err == nil || closedByPeer(err) {
		return answer, nil
	}
	return answer, cmp.Or(ctx.Err(), err)
}

// answersPushPull sends an empty push/pull with the given label to the node at an address, and
// reports whether the node answers it.
func (p *Pool) answersPushPull(ctx context.Context, at netip.AddrPort, label []byte) (bool, error) {
	answer, err := p.ask(ctx, at, guard.EmptyPushPull(label), 1)
	return bytes.Equal(answer, []byte{byte(guard.MsgPushPull)}), err
}
