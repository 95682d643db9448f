package memnet

// segmentBytes is the payload of a full TCP segment on Ethernet.
const segmentBytes = 1448

// Traffic is the traffic between one machine and all others since the network was created. It outlasts Kill and Vanish.
type Traffic struct {
	Sent, Received Flow

	Dials   int // calls of Dial, including those that failed
	Accepts int // connections that other machines opened
}

// Flow is one direction of Traffic. It counts neither headers nor the handshakes and acknowledgements of TCP.
type Flow struct {
	Packets     int // a lost packet counts only as sent
	PacketBytes int
	Segments    int // of streams; each write counts as the fewest segments that carry it over Ethernet
	StreamBytes int
}

// Traffic returns the counters of a machine. They are zero if there is no such machine.
func (n *Network) Traffic(ip string) Traffic {
	addr := mustParse(ip)

	n.mu.Lock()
	defer n.mu.Unlock()

	if m := n.machines[addr]; m != nil {
		return m.traffic
	}
	return Traffic{}
}

func (f *Flow) addPacket(size int) {
	f.Packets++
	f.PacketBytes += size
}

func (f *Flow) addWrite(size int) {
	f.Segments += (size + segmentBytes - 1) / segmentBytes
	f.StreamBytes += size
}

// isRemote reports whether the ends of c are on different machines.
func (c *Conn) isRemote() bool { return c.host.machine != c.peer.host.machine }

// countDial counts a dial from h to the machine with another address.
func (h *Host) countDial() {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.machine.traffic.Dials++
}
