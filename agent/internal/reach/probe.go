package reach

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// A node cannot find out by itself whether others can connect to it. It asks two members to
// try: after it has joined a pool, when its addresses have changed, and at long intervals.
// That detects firewalls, and finds the address at which a router or a cloud forwards
// connections, without ConnectorConfig.Advertise.

const (
	// ProbePath makes a member connect to the node that sends the request.
	ProbePath = "/scagent/v1/reach"

	probeTimeout  = time.Second      // for each connection attempt
	probeCheck    = time.Second      // between two checks of whether a test is due
	probeAgain    = time.Hour        // between two tests of a node that can be reached
	probeClosed   = time.Minute      // between two tests of a node that cannot
	probePatience = 10 * time.Second // shortest time between two tests of a node
	probeFailures = 2                // consecutive failures after which the node counts as closed
	maxProbes     = 8                // concurrent tests for other nodes
	maxProbeTries = 5                // members to ask in one test, which ends once two have tried
)

// When many hosts start together, they may be too busy to respond in time. A connection test would
// add to their load, and so would its failure. In a pool of more than crowd members, a node
// therefore delays the test until no member has joined for probeCalm.
const (
	crowd         = 16
	probeCalm     = 5 * time.Second
	maxProbeDelay = 30 * time.Second // the longest delay, counted from the node's start
)

// inCommonStart reports whether this node started recently in a large pool whose membership is
// still changing.
func (c *Connector) inCommonStart() bool {
	return time.Since(c.started) < maxProbeDelay && c.Pool.StableFor() < probeCalm && c.Present() > crowd
}

// identifyTimeout is the timeout for Identify, before the allowance for network latency.
const identifyTimeout = 2 * time.Second

// probeAnswer is the answer to a request for ProbePath.
type probeAnswer struct {
	Open []netip.AddrPort `json:"open"` // addresses at which the node answered
}

// Identify asks the process at the given address to identify itself. ok reports whether it is the
// node with the given id.
func (c *Connector) Identify(ctx context.Context, node string, at netip.AddrPort) (a doctor.Answer, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout+c.TravelTime(node))
	defer cancel()

	a = c.Asker(node).Ask(ctx, at)
	return a, a.What == doctor.Node && a.ID == node
}

// Asker returns the client that identifies nodes. It connects only to addresses that this node may dial.
// A node must prove that it has the given id, unless that is empty.
func (c *Connector) Asker(node string) *doctor.Asker {
	a := &doctor.Asker{May: c.MayDial, Dial: c.Port.Dial}
	if c.Keys != nil {
		a.Secure = func(ctx context.Context, conn net.Conn) (net.Conn, error) {
			return c.secure(ctx, port.SortHTTP, node, conn)
		}
	}
	return a
}

// ServeProbe connects to the node that sends the request, at the addresses that it announces
// and at the one from which the request came. The answer lists the addresses at which that
// node itself answered. It does not reveal whether another program listens there.
func (c *Connector) ServeProbe(w http.ResponseWriter, r *http.Request) {
	m, ok := c.Sender(r)
	if !ok {
		http.Error(w, "this host doesn't know the requesting member", http.StatusNotFound)
		return
	}

	defer c.probing.Add(-1)
	if c.probing.Add(1) > maxProbes || !c.probed.PutOnce(m.ID, struct{}{}, probePatience) {
		http.Error(w, "too many connection tests, try again later", http.StatusTooManyRequests)
		return
	}

	list := append(c.Pool.AnsweredAt(m.ID), m.Endpoints...)
	if from, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		list = append(list, netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), m.Endpoints[0].Port()))
	}
	slices.SortFunc(list, netip.AddrPort.Compare)
	own := c.Pool.Self().Endpoints
	list = slices.DeleteFunc(slices.Compact(list), func(at netip.AddrPort) bool {
		return !mayProbe(at.Addr()) || slices.Contains(own, at)
	})

	// Try all addresses at once, and zero the ones at which the node doesn't answer.
	var wg sync.WaitGroup
	for i, at := range list {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(r.Context(), probeTimeout+c.TravelTime(m.ID))
			defer cancel()
			if _, ok := c.Identify(ctx, m.ID, at); !ok {
				list[i] = netip.AddrPort{}
			}
		})
	}
	wg.Wait()

	open := slices.DeleteFunc(list, func(at netip.AddrPort) bool { return !at.IsValid() })
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(probeAnswer{Open: open})
}

// metadata6 is the IPv6 address at which a cloud gives its hosts their credentials. The
// IPv4 address for that is link-local.
var metadata6 = netip.MustParseAddr("fd00:ec2::254")

// mayProbe reports whether other nodes may be reachable at an address.
func mayProbe(a netip.Addr) bool { return a.IsGlobalUnicast() && a != metadata6 }

// Watch tests at intervals whether others can connect to this node. While they cannot, it keeps the node
// connected to relays, if the pool has a secret.
func (c *Connector) Watch() {
	defer c.tether.Want(false)

	var tested []netip.AddrPort // addresses in the last test
	var next time.Time          // time of the next test if the addresses have not changed
	var last time.Time
	failures := 0
	interval := probeCheck

	for wake.Wait(c.Context, c.Beat(interval)) {
		own := c.Pool.Self().Endpoints
		same := slices.Equal(own, tested)
		offline := own[0].Addr().IsLoopback()

		interval = probeCheck
		settled := same && failures == 0
		if offline || settled || time.Since(c.started) > time.Minute {
			interval = followInterval // no test is due soon
		}

		tooEarly := time.Since(last) < probePatience || same && time.Now().Before(next)
		if offline || c.Present() < 2 || tooEarly || c.inCommonStart() {
			continue
		}

		last = time.Now()
		found := c.requestProbes()
		switch {
		case found.asked == 0:
			continue
		case len(found.open) > 0:
			failures = 0
			next = last.Add(probeAgain)
			c.setOutside(own, found.open)
		case !same:
			failures = 1
			next = last
		default:
			failures++
			next = last.Add(probeClosed)
		}

		tested = own
		c.tether.Want(c.Secured() && failures > 0) // a needless relay for some seconds does no harm
		if failures == 0 || failures >= probeFailures {
			c.setClosed(failures > 0, own[0])
		}
	}
}

// probed is the result of a test by other members.
type probed struct {
	asked int              // members that have tried to connect to this node
	open  []netip.AddrPort // addresses at which they reached it
}

// requestProbes asks two members to connect to this node, preferring trackers and members on other
// networks. A result from a member on one of this host's own networks doesn't show whether distant
// members can connect, so it counts only if no distant member has tried. If all members are on this
// host's networks, the first success is enough.
func (c *Connector) requestProbes() probed {
	others := c.Pool.Others()
	isNear := func(m *membership.Member) bool { return c.Nearby == nil || c.Nearby.Has(m.AddrPort.Addr()) } // a test network counts as one
	preference := func(m *membership.Member) (n int) {
		if m.Closed || m.Relayed {
			n -= 4 // asked last, because it takes longer
		}
		if !isNear(m) {
			n++
		}
		if m.Has(membership.RoleTracker) {
			n += 2
		}
		return n
	}
	slices.SortStableFunc(others, func(x, y *membership.Member) int { return preference(y) - preference(x) })

	allNear := !slices.ContainsFunc(others, func(m *membership.Member) bool { return !isNear(m) })

	var near, far probed
	for _, m := range others[:min(len(others), maxProbeTries)] {
		if near.asked+far.asked == 2 || allNear && len(near.open) > 0 {
			break
		}

		found := &far
		if isNear(m) {
			found = &near
		}
		if list, err := c.requestProbe(m.ID); err == nil { // otherwise it is busy
			found.asked++
			found.open = append(found.open, list...)
		}
	}

	if far.asked == 0 {
		return near
	}
	return far
}

func (c *Connector) requestProbe(node string) ([]netip.AddrPort, error) {
	travel := 2 * c.TravelTime(node) // for our request, and for the member's connection back
	ctx, cancel := context.WithTimeout(c.Context, 3*probeTimeout+travel)
	defer cancel()

	res, err := c.Request(ctx, c.Client, http.MethodPost, node, ProbePath)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()

	var answer probeAnswer
	err = json.NewDecoder(io.LimitReader(res.Body, 4<<10)).Decode(&answer)
	return answer.Open, err
}

// setOutside stores the first address in open that is not one of the host's own. A router or a cloud
// forwards connections from there to this host.
func (c *Connector) setOutside(own, open []netip.AddrPort) {
	for _, at := range open {
		if !slices.Contains(own, at) && mayProbe(at.Addr()) {
			if o := c.outside.Load(); o != nil && len(own) > 0 && own[0] == o.at {
				own = own[1:] // an earlier outside address
			}
			c.outside.Store(&outside{at, own})
			c.addrsChanged.Send()
			return
		}
	}
}

// setClosed tells the pool whether other nodes can connect to this one. When they no longer can, it
// logs the remedy.
func (c *Connector) setClosed(closed bool, at netip.AddrPort) {
	changed := c.Pool.SetClosed(closed)
	if !changed || !closed {
		return
	}

	instead := "Members that also block connections reach it through relays"
	if c.Keys == nil {
		instead = "Members that also block connections can't reach it, because relays don't work in an open pool"
	}
	open := doctor.OpenPort(c.Context, at.Port())
	if open != "" {
		open = ", e.g. " + open
	}

	c.Logger.Warn(fmt.Sprintf("agent: other hosts can't connect to %s, so they ask this host to connect to them. %s. To fix this, open port %d for TCP and UDP%s", at, instead, at.Port(), open))
}
