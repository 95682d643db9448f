package beacon

import "golang.org/x/sys/unix"

// setGroupOptions restricts the socket to the groups and interfaces that it has joined itself.
// Otherwise it would receive the group's datagrams from every interface on which any socket of the
// host has joined. If the kernel doesn't support the option, socket.receive filters them out.
func setGroupOptions(fd, family int) {
	if family == unix.AF_INET {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
	} else {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_ALL, 0)
	}
}
