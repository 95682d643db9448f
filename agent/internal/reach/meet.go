package reach

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
)

// In a pool with a secret, others reach a node that accepts no connections through two other nodes,
// its relays. The node stays connected to them, and they carry gossip packets for it. If neither of
// two nodes accepts connections, each opens one to a relay, which joins the two. TLS is end to end:
// the relay can neither read the traffic nor impersonate a node.

const (
	RelayPath     = "/scagent/v1/relay"
	relayProtocol = "scagent-relay/1"
	MeetPath      = "/scagent/v1/meet/" // followed by the token in hexadecimal, and ?node= with the other node

	relayDialTimeout = 2 * time.Second        // for a connection through one relay
	nextRelay        = 700 * time.Millisecond // until the next relay is tried in parallel
)

// A meeting is a gossip user message that asks a node to connect to a relay. The relay joins that
// connection with one from the sender:
//
//	offset  size  field
//	0       1     type, MessageMeet
//	1       16    token, see port.ExpectTwo
//	17      5     first 5 bytes of the id of the addressed node
//	22      8     tag of the relay
const (
	meetRelay  = 22 // offset of the tag
	meetLength = 30
)

// meeting returns the message that asks a node to connect to a relay.
func meeting(t port.Token, node, relay string) []byte {
	tag := membership.TagOf(relay)
	return slices.Concat([]byte{MessageMeet}, t[:], nodeBytes(node, nodePrefixBytes), tag[:])
}

// Deliver passes a gossip packet to a client of this node's relay, and reports whether there is
// such a client. It implements membership.Relays.
func (c *Connector) Deliver(to [8]byte, packet []byte) bool {
	return c.Relay != nil && c.Relay.Deliver(to, packet)
}

// Send sends a gossip packet through this node's relays, and reports whether it has any. It
// implements membership.Relays.
func (c *Connector) Send(to [8]byte, packet []byte) bool { return c.tether.Send(to, packet) }

// relays returns the nodes that could relay for this one, trackers first. Beyond that, the order is
// different on each node, which spreads the load.
func (c *Connector) relays() []string {
	tag := func(node string) uint64 {
		t := membership.TagOf(node)
		return binary.BigEndian.Uint64(t[:])
	}

	order := map[string]uint64{}
	for m := range c.Pool.Present() {
		if m.Self || m.Closed || m.Relayed {
			continue
		}
		order[m.ID] = (tag(m.ID) ^ tag(c.ID)) >> 1
		if !m.Has(membership.RoleTracker) {
			order[m.ID] |= 1 << 63
		}
	}

	return slices.SortedFunc(maps.Keys(order), func(x, y string) int { return cmp.Compare(order[x], order[y]) })
}

// connectRelay connects to a node as a client of its relay.
func (c *Connector) connectRelay(ctx context.Context, node string) (net.Conn, *bufio.Reader, error) {
	ctx, cancel := context.WithTimeout(ctx, relayTimeout+c.TravelTime(node))
	defer cancel()

	conn, err := c.dialDirect(ctx, port.SortHTTP, node)
	if err != nil {
		return nil, nil, err
	}

	until, _ := ctx.Deadline()
	conn.SetDeadline(until)
	in, err := upgrade(conn, node)
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	conn.SetDeadline(time.Time{})
	return conn, in, nil
}

// upgradeHeaders end the request for RelayPath and its answer.
const upgradeHeaders = "Connection: Upgrade\r\nUpgrade: " + relayProtocol + "\r\n\r\n"

// upgrade switches an HTTP connection to the relay protocol, which makes this node a client of the
// relay. Further reads must use the returned reader.
func upgrade(conn net.Conn, node string) (*bufio.Reader, error) {
	const request = "POST " + RelayPath + " HTTP/1.1\r\nHost: %s\r\nContent-Length: 0\r\n" + upgradeHeaders
	if _, err := fmt.Fprintf(conn, request, node); err != nil {
		return nil, err
	}

	in := bufio.NewReader(conn)
	res, err := http.ReadResponse(in, nil)
	if err == nil && res.StatusCode != http.StatusSwitchingProtocols {
		err = fmt.Errorf("it responded with %s", res.Status)
	}
	return in, err
}

// ServeRelay accepts a node as a client of the relay.
func (c *Connector) ServeRelay(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != relayProtocol {
		w.Header().Set("Upgrade", relayProtocol)
		http.Error(w, "this relay speaks "+relayProtocol, http.StatusUpgradeRequired)
		return
	}
	if c.Relay.Full() {
		http.Error(w, ErrFull.Error(), http.StatusServiceUnavailable)
		return
	}

	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}

	conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\n"+upgradeHeaders); err != nil {
		conn.Close()
		return
	}
	conn.SetDeadline(time.Time{})

	c.Relay.Serve(membership.TagOf(c.Proven(r)), conn, rw.Reader)
}

// ServeMeeting prepares to join a connection from the sender of the request with one from another
// node. It also asks that node to connect, because the sender may not reach it.
func (c *Connector) ServeMeeting(w http.ResponseWriter, r *http.Request) {
	b, err := hex.DecodeString(r.PathValue("token"))
	if err != nil || len(b) != len(port.Token{}) {
		http.Error(w, "expected a token of 32 hexadecimal digits", http.StatusBadRequest)
		return
	}

	if err := c.Relay.Join(c.Proven(r), port.Token(b)); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}

	if m, ok := c.Pool.Member(r.FormValue("node")); ok {
		c.Pool.Send(m.ID, meeting(port.Token(b), m.ID, c.ID))
	}
	w.WriteHeader(http.StatusNoContent)
}

// relaysFor returns the relays that can connect this node with node, which are the relays of either
// of them. If neither has a relay, and one has only IPv4 and the other only IPv6, it returns nodes
// that have both.
func (c *Connector) relaysFor(node string) []string {
	list := c.Pool.RelaysOf(node)
	for _, id := range c.Pool.RelaysOf(c.ID) {
		if !slices.Contains(list, id) {
			list = append(list, id)
		}
	}

	if m, ok := c.Pool.Member(node); ok && len(list) == 0 && c.isForeign(&m) {
		list = c.dualStackRelays(&m)
	}
	return slices.DeleteFunc(list, func(id string) bool { return id == c.ID || id == node })
}

// dualStackRelays returns up to MaxRelays candidate relays that have addresses of both this host's
// IP version and m's.
func (c *Connector) dualStackRelays(m *membership.Member) (list []string) {
	inMembersFamily := func(e netip.AddrPort) bool { return e.Addr().Is4() == m.Endpoints[0].Addr().Is4() }

	for _, id := range c.relays() {
		r, ok := c.Pool.Member(id)
		if !ok || c.isForeign(&r) || !slices.ContainsFunc(r.Endpoints, inMembersFamily) {
			continue
		}

		list = append(list, id)
		if len(list) == membership.MaxRelays {
			break
		}
	}
	return list
}

// isForeign reports whether a member has only addresses of a family that this host lacks.
func (c *Connector) isForeign(m *membership.Member) bool {
	reachable := func(e netip.AddrPort) bool { return c.Rank(e.Addr()) >= 0 }
	return c.Nearby != nil && len(m.Endpoints) > 0 && !slices.ContainsFunc(m.Endpoints, reachable)
}

// meet connects to a member through a relay.
func (c *Connector) meet(ctx context.Context, sort port.Sort, node string) (net.Conn, error) {
	list := c.relaysFor(node)
	if len(list) == 0 {
		return nil, fmt.Errorf("host %s no longer has a relay", node)
	}

	return membership.DialFirst(ctx, list, nextRelay, func(ctx context.Context, relay string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, relayDialTimeout+max(c.TravelTime(relay), c.TravelTime(node)))
		defer cancel()
		return c.meetAt(ctx, sort, node, relay)
	})
}

func (c *Connector) meetAt(ctx context.Context, sort port.Sort, node, relay string) (net.Conn, error) {
	t := port.NewToken()
	res, err := c.Request(ctx, c.Client, http.MethodPost, relay, MeetPath+hex.EncodeToString(t[:])+"?node="+node)
	if err != nil {
		return nil, err
	}
	res.Body.Close()

	msg := meeting(t, node, relay)
	ask := func() { c.Pool.Send(node, msg) } // repeated, because a message may get lost
	ask()
	for i := range 2 {
		defer time.AfterFunc(time.Duration(i+1)*300*time.Millisecond, ask).Stop()
	}

	conn, err := c.dialToken(ctx, relay, t)
	if err != nil {
		return nil, err
	}
	return c.secure(ctx, sort, node, conn)
}
