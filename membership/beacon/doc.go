// Package beacon finds other agents on the local network by multicast.
//
// A Beacon sends announcements to a multicast group, and listens for other nodes' announcements. A
// node of the same cluster that isn't in the pool yet is called a stranger. The Beacon reports
// strangers to Config.OnStranger, and joining them is up to the caller.
//
// # Network
//
// Announcements go to 224.0.0.234 and ff02::5ca6, UDP port 44201, on every interface that is up and
// supports multicast. They also go to the loopback interface, over IPv4, so that agents on a host
// without a network find each other. Each interface and address family has its own socket, which is
// bound to the group's address and therefore receives only the group's datagrams. When the
// interfaces change, sockets are opened and closed within a few seconds. Windows can't bind a
// socket to a group, so a beacon there only sends, and relies on agents on other hosts to find it.
//
// IPv4 datagrams are sent from a second socket, which is bound to the interface's address and a
// random port, because macOS can't send them from a socket that is bound to the group. Receivers
// ignore the source port. A warning is logged if an address family can't send on any interface.
//
// Any other socket on the host that is bound to the wildcard address on UDP port 44201 needs
// SO_REUSEADDR, or the kernel rejects one of the two. It also needs IP_MULTICAST_ALL=0, or it
// receives the announcements too.
//
// An announcement is one datagram of at most 512 bytes. announcement.go describes its layout, and
// how it is encrypted with the secret's "discovery" key.
//
// # Timing
//
// A node announces itself when it starts, after 0.25 s and after 1 s. From then on, a pool as a
// whole sends about one announcement every 3 s. A node that hears another member of its pool
// restarts its random delay, and so remains silent while others announce. Traffic is therefore
// independent of the number of nodes, as in Trickle (RFC 6206).
//
// A node that has just started or is alone sets the hello flag in its announcements. One member of
// a pool answers it, usually within half a second, and the node joins that member. A small pool
// answers only nodes that it still considers members, for example after a quick restart.
//
// # Invitations
//
// A node that has an invitation with a short code also sends its address unencrypted, once a second,
// so that the invited host finds it (inviters.go).
//
// # sc-discovery hosts
//
// supercluster's discovery library, sc-discovery, uses the same group and port. A beacon without
// Config.Keys lists the services of such hosts (see [Beacon.Externals]), and announces its own
// node's roles to them. services.go describes this protocol and its limits. An sc-discovery program
// on the same host as an agent must set SO_REUSEADDR, which Node.js calls reuseAddr.
//
// # Strangers
//
// All members of a pool hear a newcomer at the same time. So that they don't all join it, each
// waits for a random time, and then calls Config.Known again. The range of the delay grows with the
// pool, by up to a second for each member, so that the first member of a large pool acts after
// about a second. By then, the newcomer has usually joined by itself, and gossip has announced it.
// If a node is still a stranger after 10 s, the range is at most 10 s.
//
// A node is reported at most once a second, and at most 20 strangers a second are reported in
// total. Announcements are dropped if they have an old sequence number, or come from an older boot
// of their node. An older boot is accepted again once the newer one has been silent for a minute,
// so that setting a clock back doesn't silence a node for good.
//
// # Trust
//
// Without Keys, any host on the link can send any announcement. At worst, that causes a call of
// OnStranger with an address on the link. Announcements with a TTL other than 255 were forwarded by
// a router, and are dropped (RFC 5082). If the announced address is not on the link, the datagram's
// source address is used instead, or the announcement is dropped if one is IPv4 and the other IPv6.
//
// With Keys, announcements are encrypted, and all others are dropped. An eavesdropper without a key
// learns only that there is a pool, and a hash of its cluster's name.
//
// sc-discovery's lists of services are accepted with any TTL, because it sends them with a TTL of
// 1, but their source must be on the link. Any host there can list arbitrary services, and make all
// nodes send their own lists for a minute.
package beacon
