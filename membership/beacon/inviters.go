package beacon

import (
	"context"
	"io"
	"log"
	"net/netip"
	"strings"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// A node that has an invitation with a short code says so in a datagram of its own, because its
// sealed announcements hide its port. The datagram is inviterMagic, followed by the node's address
// in the form of netip.AddrPort.MarshalBinary. It is the same in all clusters, and proves nothing.
const inviterMagic = "\x5c\xa6\x42\x49\x01"

const inviterInterval = time.Second

func isInviter(b []byte) bool { return strings.HasPrefix(string(b), inviterMagic) }

// Invite tells the LAN every second that this node has an invitation, until isOpen returns false or
// the Beacon is closed. Call it after Start.
func (b *Beacon) Invite(isOpen func() bool) {
	for b.ctx.Err() == nil && isOpen() {
		b.mu.Lock()
		conn, addr := b.conn, b.own.addr
		b.mu.Unlock()

		datagram, _ := addr.AppendBinary([]byte(inviterMagic)) // never fails
		_ = conn.Send(datagram)                                // the announcements report a network that can't send
		wake.Wait(b.ctx, time.After(inviterInterval))
	}
}

// Inviters calls found with the address of each node on the LAN that has an invitation, about once a
// second, until ctx ends. interfaces is as in Config.
func Inviters(ctx context.Context, network Network, interfaces []string, found func(netip.AddrPort)) error {
	conn, err := network.Open(Options{Interfaces: interfaces, Logger: log.New(io.Discard, "", 0)})
	if err != nil {
		return err
	}
	defer conn.Close()

	for {
		select {
		case <-ctx.Done():
			return nil
		case p := <-conn.Receive():
			if addr, ok := inviterAddr(p, conn.OnLink); ok {
				found(addr)
			}
		}
	}
}

// inviterAddr returns the address at which the sender of p can be asked for its invitations. That
// address is always on the link, so a forged datagram can't direct a request elsewhere.
func inviterAddr(p Packet, onLink func(netip.Addr) bool) (addr netip.AddrPort, ok bool) {
	isRouted := p.TTL != 0 && p.TTL != sendTTL
	if isRouted || !isInviter(p.Data) || addr.UnmarshalBinary(p.Data[len(inviterMagic):]) != nil {
		return addr, false
	}

	addr = membership.Normalize(addr)
	if addr.Addr().IsLoopback() {
		return addr, p.Local
	}
	if !onLink(addr.Addr()) {
		addr = netip.AddrPortFrom(p.From.Unmap(), addr.Port())
	}

	needsZone := addr.Addr().Is6() && addr.Addr().IsLinkLocalUnicast() // which an address to join can't have
	return addr, !needsZone && onLink(addr.Addr())
}
