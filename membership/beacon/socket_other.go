//go:build !linux && !darwin

package beacon

import "net"

// listenGroup returns a socket that can only send. To receive, it would have to be bound to the wildcard address, and
// would then take datagrams from the gossip socket.
func listenGroup(k socketKey, group *net.UDPAddr) (net.PacketConn, error) {
	return net.ListenUDP("udp", &net.UDPAddr{IP: k.src.AsSlice(), Zone: group.Zone})
}
