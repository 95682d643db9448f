package membership

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/tasks/exec/errno"
)

// sourceTTL is how long a node's last source address remains valid for packets to it.
const sourceTTL = 30 * time.Second

// sources maps each node's tag to the address from which its last packet came.
//
// Packets normally go to a node's first endpoint. In a pool with a secret, packets identify their
// sender, so they go to this source address instead if it is less than sourceTTL old. That way they
// reach nodes behind NAT, and nodes whose address has changed. Without a secret, the source
// addresses serve only to answer nodes that aren't known yet.
type sources = Recent[[8]byte, netip.AddrPort]

// anyNode is the key under which sources records the last packet from any node.
var anyNode [8]byte

// recordSource records the source of a packet of a node.
func (t *transport) recordSource(tag [8]byte, from netip.AddrPort) {
	t.sources.Put(tag, from)
	t.sources.Put(anyNode, from)
}

// Answered is for scagent's own use. It records that a node answered at an address and proved its
// id, so that the address is tried as a fallback for that node. It replaces any earlier record for
// the same address. Loopback addresses are ignored.
func (p *Pool) Answered(node string, at netip.AddrPort) {
	if at = Normalize(at); !at.Addr().IsLoopback() { // on another host, loopback would lead to that host
		p.answers.Put(at, TagOf(node))
	}
}

// AnsweredAt is for scagent's own use. It returns the addresses at which a node answered when this
// node joined, as recorded by [Pool.Answered].
func (p *Pool) AnsweredAt(node string) []netip.AddrPort { return p.answersOf(TagOf(node)) }

func (p *Pool) answersOf(tag [8]byte) (list []netip.AddrPort) {
	p.answers.mu.Lock()
	defer p.answers.mu.Unlock()
	for at, by := range p.answers.entries {
		if by.value == tag {
			list = append(list, at)
		}
	}
	return list
}

// route returns the destination of packets for a node. heard is true if the node's own packets have
// recently come from there. known is false if there is no destination.
func (t *transport) route(name string, to netip.AddrPort) (at netip.AddrPort, heard, known bool) {
	from, fresh := t.sources.Get(tagOfAddr(to), sourceTTL)
	if fresh && t.sealer != nil {
		return from, true, true
	}

	if at, ok := t.pool.addrOf(name); ok && !slices.Contains(t.pool.ownEndpoints(), at) {
		return at, false, true
	}
	return from, fresh, fresh
}

// dialAddress opens a stream to a memberlist address. For a member, it dials the member's
// endpoints, each 150 ms after the previous one, or uses Config.DialNode if the member accepts no
// connections.
func (t *transport) dialAddress(ctx context.Context, addr memberlist.Address) (net.Conn, error) {
	node, _, _ := guard.SplitName(addr.Name) // empty when joining by address
	p := t.pool
	dial := p.config.Dial
	to, err := netip.ParseAddrPort(addr.Addr)
	if err != nil || !isGossipAddr(to) {
		return dial(ctx, node, addr.Addr)
	}

	if _, closed := p.relaysOf(tagOfAddr(to)); closed {
		c, err := p.config.DialNode(ctx, node)
		if err != nil {
			return nil, fmt.Errorf("%s: %v", node, err) // not %w: a refused connection may be the relay's
		}
		return c, nil
	}

	list := p.endpointsOf(addr.Name)
	if len(list) == 0 {
		return nil, fmt.Errorf("%s: %w", quote(addr.Name), errUnreachable)
	}
	return DialAny(ctx, list, func(ctx context.Context, at string) (net.Conn, error) { return dial(ctx, node, at) })
}

// dialStagger is how long DialAny waits for an endpoint before it also tries the next one.
const dialStagger = 150 * time.Millisecond

// DialAny is for scagent's own use. It dials a node's addresses in order, and returns the first
// connection that succeeds. It starts on the next address as soon as a dial fails or has taken 150
// ms. The error is syscall.ECONNREFUSED only if all addresses refused the connection.
func DialAny(ctx context.Context, endpoints []netip.AddrPort, dial func(ctx context.Context, addr string) (net.Conn, error)) (net.Conn, error) {
	dialEndpoint := func(ctx context.Context, at netip.AddrPort) (net.Conn, error) { return dial(ctx, at.String()) }
	return DialFirst(ctx, endpoints, dialStagger, dialEndpoint)
}

// DialFirst is for scagent's own use. It calls dial for the elements of list in order, and returns
// the first connection that succeeds. It starts on the next element as soon as a dial fails or has
// taken longer than wait. The error is syscall.ECONNREFUSED only if all of them refused the
// connection.
func DialFirst[T any](ctx context.Context, list []T, wait time.Duration, dial func(context.Context, T) (net.Conn, error)) (net.Conn, error) {
	if len(list) == 1 {
		return dial(ctx, list[0])
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type answer struct {
		c   net.Conn
		err error
	}

	answers := make(chan answer)
	var failed, refused error
	next := 0 // index of the next endpoint to try
	open := 0 // dials without an answer
	for {
		var later <-chan time.Time
		if next < len(list) {
			at := list[next]
			next++
			open++
			go func() {
				c, err := dial(ctx, at)
				answers <- answer{c, err}
			}()
			later = time.After(wait)
		}

		select {
		case a := <-answers:
			open--
			switch {
			case a.err == nil:
				go func() { // close connections that succeeded despite the cancelled context
					for range open {
						if a := <-answers; a.err == nil {
							a.c.Close()
						}
					}
				}()
				return a.c, nil
			case errno.Is(a.err, syscall.ECONNREFUSED):
				refused = a.err
			default:
				failed = cmp.Or(failed, a.err)
			}
		case <-later:
		}

		if next == len(list) && open == 0 {
			return nil, cmp.Or(failed, refused, errUnreachable)
		}
	}
}
