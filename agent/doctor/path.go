package doctor

import (
	"bytes"
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// GossipBytes is the largest IPv4 packet that gossip sends, with its headers.
const GossipBytes = 1428

// sizes lists the sizes of the packets that PathMTU sends, including their IPv4 headers.
var sizes = [...]int{84, 576, 1000, 1200, 1280, 1380, GossipBytes}

const (
	echoTries = 3 // tries for each size, because the first may only teach the system a smaller MTU
	echoWait  = 300 * time.Millisecond
	icmpBytes = 28 // headers of IPv4 and ICMP
	ident     = 8  // length of the random ID that starts each payload
)

// PathMTU sends ICMP echo requests to a host, and returns the size of the largest packet that was
// answered, up to GossipBytes. It returns 0 if there was no answer, or if this process may not send
// ICMP.
func PathMTU(ctx context.Context, to netip.Addr) (largest int) {
	c, err := openICMP(to)
	if err != nil {
		return 0
	}
	defer c.conn.Close()

	var id [ident]byte
	rand.Read(id[:])

	answered := map[int]bool{} // by size
	for try := 0; try < echoTries && largest < GossipBytes && ctx.Err() == nil; try++ {
		for i, n := range sizes {
			needed := try > 0 || i == 0 || n == GossipBytes // the sizes between are needed only if the largest is lost
			if needed && !answered[n] {
				c.send(n, append(id[:], make([]byte, n-icmpBytes-ident)...)) // a failed send just goes unanswered
			}
		}

		c.conn.SetReadDeadline(time.Now().Add(echoWait))
		for largest < GossipBytes && ctx.Err() == nil {
			n, err := c.receive(id[:])
			if err != nil {
				break
			}
			answered[n] = true
			largest = max(largest, n)
		}
	}
	return largest
}

// echoes sends ICMP echo requests.
type echoes struct {
	conn           *icmp.PacketConn
	to             net.Addr
	request, reply icmp.Type
}

// openICMP opens a raw ICMP socket, which needs root. If that fails, it tries the unprivileged ICMP
// socket that some systems offer.
func openICMP(to netip.Addr) (*echoes, error) {
	e := &echoes{request: ipv4.ICMPTypeEcho, reply: ipv4.ICMPTypeEchoReply}
	rawNetwork, userNetwork := "ip4:icmp", "udp4"
	anyAddr := "0.0.0.0"
	if to.Is6() {
		e.request, e.reply = ipv6.ICMPTypeEchoRequest, ipv6.ICMPTypeEchoReply
		rawNetwork, userNetwork = "ip6:ipv6-icmp", "udp6"
		anyAddr = "::"
	}

	var err error
	e.to = &net.IPAddr{IP: to.AsSlice(), Zone: to.Zone()}
	e.conn, err = icmp.ListenPacket(rawNetwork, anyAddr)
	if err != nil {
		e.to = &net.UDPAddr{IP: to.AsSlice(), Zone: to.Zone()}
		e.conn, err = icmp.ListenPacket(userNetwork, anyAddr)
	}
	return e, err
}

// send sends an echo request, with size as its sequence number.
func (e *echoes) send(size int, contents []byte) {
	m := icmp.Message{Type: e.request, Body: &icmp.Echo{ID: int(contents[0])<<8 | int(contents[1]), Seq: size, Data: contents}}
	if b, err := m.Marshal(nil); err == nil {
		e.conn.WriteTo(b, e.to)
	}
}

// receive reads the next packet, and returns the size of the request that it answers. It returns 0
// unless the packet is an echo reply whose payload begins with id.
func (e *echoes) receive(id []byte) (size int, err error) {
	b := make([]byte, GossipBytes)
	n, _, err := e.conn.ReadFrom(b)
	if err != nil {
		return 0, err
	}

	if m, err := icmp.ParseMessage(e.reply.Protocol(), b[:n]); err == nil && m.Type == e.reply {
		if echo, ok := m.Body.(*icmp.Echo); ok && bytes.HasPrefix(echo.Data, id) {
			return echo.Seq, nil
		}
	}
	return 0, nil
}
