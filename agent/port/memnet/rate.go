package memnet

import "time"

const (
	// turnBytes is how much a connection sends over a narrow link before the next connection has its turn.
	turnBytes = 4 << 10

	// maxPacketWait is the longest wait of a packet for a narrow link. A packet that would wait longer is lost.
	maxPacketWait = time.Second
)

// SetRate narrows the link of a machine to bytesPerSecond in each direction. 0 removes the limit.
// The connections and packets of the machine share the link. Connections take turns, so a short message
// waits for earlier data of its own connection, but hardly for that of others. The rate outlasts Kill and Vanish.
func (n *Network) SetRate(ip string, bytesPerSecond int) {
	addr := mustParse(ip)

	n.mu.Lock()
	defer n.mu.Unlock()

	if bytesPerSecond <= 0 {
		delete(n.links, addr)
		return
	}
	if n.links[addr] == nil {
		n.links[addr] = &link{}
	}
	n.links[addr].out.bytesPerSecond = bytesPerSecond
	n.links[addr].in.bytesPerSecond = bytesPerSecond
}

// link is the narrow link of a machine. Network.mu guards it.
type link struct{ out, in lane }

// lane is one direction of a link.
type lane struct {
	bytesPerSecond int
	busyUntil      time.Time
}

// lanesLocked returns the narrow lanes on the way from one machine to the other.
func (n *Network) lanesLocked(from, to *machine) []*lane {
	if from == to {
		return nil
	}

	var lanes []*lane
	if l := n.links[from.addr]; l != nil {
		lanes = append(lanes, &l.out)
	}
	if l := n.links[to.addr]; l != nil {
		lanes = append(lanes, &l.in)
	}
	return lanes
}

// occupy reserves the lanes for size bytes, and returns the time until these have passed all lanes.
func occupy(lanes []*lane, size int) time.Duration {
	var longest time.Duration
	for _, l := range lanes {
		wait := max(0, time.Until(l.busyUntil))
		wait += time.Duration(size) * time.Second / time.Duration(l.bytesPerSecond)
		l.busyUntil = time.Now().Add(wait)
		longest = max(longest, wait)
	}
	return longest
}

// congested reports whether a packet would wait too long for one of the lanes.
func congested(lanes []*lane) bool {
	for _, l := range lanes {
		if time.Until(l.busyUntil) > maxPacketWait {
			return true
		}
	}
	return false
}

// lanesLocked returns the narrow lanes on the way from the peer to c.
func (c *Conn) lanesLocked() []*lane {
	return c.host.network.lanesLocked(c.peer.host.machine, c.host.machine)
}

// takeTurnLocked moves the next bytes of the backlog over the narrow lanes, and repeats that until the backlog is empty.
func (c *Conn) takeTurnLocked() {
	if c.closed || c.broken || c.resetOnHeal {
		c.backlog = nil
	}
	if c.inTurn || c.incoming.held || len(c.backlog) == 0 {
		return
	}

	next := c.backlog[0]
	if len(next.data) > turnBytes {
		c.backlog[0].data = next.data[turnBytes:]
		next.data = next.data[:turnBytes]
	} else {
		c.backlog[0] = segment{} // for the garbage collector
		c.backlog = c.backlog[1:]
	}

	c.inTurn = true
	time.AfterFunc(occupy(c.lanesLocked(), len(next.data)), func() {
		c.mu.Lock()
		defer c.mu.Unlock()

		c.inTurn = false
		if !c.resetOnHeal {
			c.incoming.put(next, c.delay)
		}
		c.takeTurnLocked()
	})
}
