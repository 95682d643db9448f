package memnet

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Network is a network with all its machines. Its methods may be called from any goroutine. They
// take IP addresses as text, and panic if the text is anything else.
type Network struct {
	mu       sync.Mutex // guards the fields below, and those of everything in the network
	machines map[netip.Addr]*machine
	conns    map[*Conn]bool // the ends that are not closed
	cuts     map[direction]bool
	links    map[netip.Addr]*link // the narrow ones
	delay    time.Duration
	loss     float64
	random   *rand.Rand
	changed  chan struct{} // closed and replaced when a waiting dial may succeed
}

// machine is a computer with one IP address. Network.mu guards its fields.
type machine struct {
	addr     netip.Addr
	hosts    map[*Host]bool // the processes, also those that vanished with the machine
	current  *Host          // the result of Network.Host; nil if there is none
	vanished bool
	firewall map[netip.Addr]bool // machines to which it has sent packets, so that their answers pass; nil: no firewall
	tcp      map[uint16]*listener
	udp      map[uint16]*packetConn
	lastFree uint16 // the port that was last chosen for port 0
	traffic  Traffic
}

type direction struct{ from, to netip.Addr }

// directions returns the direction from a to b, and the opposite one.
func directions(a, b string) []direction {
	from, to := mustParse(a), mustParse(b)
	return []direction{{from, to}, {to, from}}
}

// New returns a network without machines, delay or loss.
func New() *Network {
	return &Network{
		machines: make(map[netip.Addr]*machine),
		conns:    make(map[*Conn]bool),
		cuts:     make(map[direction]bool),
		links:    make(map[netip.Addr]*link),
		changed:  make(chan struct{}),
	}
}

// Host returns the process on the machine with address ip, and creates the machine if necessary.
// After Kill it returns a new process, as if the program was started again. After Vanish the
// machine also works again, as after a reboot.
func (n *Network) Host(ip string) *Host {
	addr := mustParse(ip)
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.machines[addr]
	if m == nil {
		m = &machine{
			addr:     addr,
			hosts:    make(map[*Host]bool),
			tcp:      make(map[uint16]*listener),
			udp:      make(map[uint16]*packetConn),
			lastFree: firstFreePort - 1,
		}
		n.machines[addr] = m
	}
	if m.vanished {
		for h := range m.hosts {
			h.killLocked()
		}
		m.vanished = false
		n.refreshLocked()
	}
	if m.current == nil {
		m.current = n.newHostLocked(m)
	}
	return m.current
}

func (n *Network) newHostLocked(m *machine) *Host {
	h := &Host{network: n, machine: m}
	m.hosts[h] = true
	return h
}

// Cut drops everything between a and b: packets are lost, dials get no answer, and data that is
// written to connections waits for Heal without an error.
func (n *Network) Cut(a, b string) { n.cut(true, directions(a, b)) }

// CutOneWay drops everything from one machine to the other. No connection can be made in either
// direction, because that needs an answer.
func (n *Network) CutOneWay(from, to string) { n.cut(true, directions(from, to)[:1]) }

// Heal undoes Cut and CutOneWay between a and b, in both directions. Streams continue where they
// were, and waiting dials succeed.
func (n *Network) Heal(a, b string) { n.cut(false, directions(a, b)) }

// HealAll undoes every Cut and CutOneWay. Vanished machines stay away.
func (n *Network) HealAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cuts)
	n.refreshLocked()
}

func (n *Network) cut(cut bool, at []direction) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, d := range at {
		if cut {
			n.cuts[d] = true
		} else {
			delete(n.cuts, d)
		}
	}
	n.refreshLocked()
}

// Firewall makes a machine accept packets only from machines to which it has sent some, and no
// connections, like the firewall of a desktop. Dials to it get no answer. Existing connections
// continue. Heal does not undo it.
func (n *Network) Firewall(ip string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m := n.machines[mustParse(ip)]; m != nil && m.firewall == nil {
		m.firewall = make(map[netip.Addr]bool)
	}
}

// Reset breaks all connections between two machines. Both ends get ECONNRESET at once, even through
// a cut. New connections can be made.
func (n *Network) Reset(a, b string) {
	between := directions(a, b)
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if slices.Contains(between, direction{c.local.Addr(), c.remote.Addr()}) {
			c.breakLocked()
		}
	}
}

// SetDelay delays everything that is sent between machines from now on. Order is kept. A dial needs
// two delays.
func (n *Network) SetDelay(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay = max(0, d)
	n.refreshLocked()
}

// SetLoss drops each packet between machines with probability fraction, from 0 to 1. Equal seeds
// give equal random numbers.
func (n *Network) SetLoss(fraction float64, seed uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = fraction
	n.random = rand.New(rand.NewPCG(seed, 0))
}

// blockedLocked reports whether nothing gets from one machine to the other.
func (n *Network) blockedLocked(from, to *machine) bool {
	return from != to && (from.vanished || to.vanished || n.cuts[direction{from.addr, to.addr}])
}

// dropsLocked reports whether a packet from one machine to the other is lost: because of a cut, the
// firewall, or SetLoss.
func (n *Network) dropsLocked(from, to *machine) bool {
	return from != to && (to.firewall != nil && !to.firewall[from.addr] || n.blockedLocked(from, to) ||
		n.loss > 0 && n.random.Float64() < n.loss)
}

// delayLocked returns the delay from one machine to the other.
func (n *Network) delayLocked(from, to *machine) time.Duration {
	if from == to {
		return 0
	}
	return n.delay
}

// refreshLocked applies changes to streams and to waiting dials.
func (n *Network) refreshLocked() {
	for c := range n.conns {
		c.refreshLocked()
	}
	n.wakeLocked()
}

// wakeLocked makes waiting dials try again.
func (n *Network) wakeLocked() {
	close(n.changed)
	n.changed = make(chan struct{})
}

func mustParse(ip string) netip.Addr {
	addr, err := netip.ParseAddr(ip)
	if err != nil {
		panic(fmt.Sprintf("memnet: %q is not an IP address", ip))
	}
	return addr.Unmap()
}
