package port

import (
	"encoding/binary"
	"net"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ownGroupsOnly stops the socket from receiving packets for multicast groups that only other
// sockets have joined.
func ownGroupsOnly(fd int, ipv6 bool) error {
	err := setOption(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
	if err == nil && ipv6 {
		err = setOption(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_ALL, 0) // since Linux 4.20
	}
	return os.NewSyscallError("setsockopt MULTICAST_ALL", err)
}

// saveSYN makes the system keep the first packet of each connection for ArrivalHops. If that fails,
// ArrivalHops returns false.
func saveSYN(fd int) {
	if readsLongOptions(fd) {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_SAVE_SYN, 1)
	}
}

// readsLongOptions reports whether getsockopt can read TCP options that are longer than 4 bytes.
// qemu-user accepts TCP_SAVE_SYN, but returns only 4 bytes of each option, so every connection
// would seem to have no saved SYN.
func readsLongOptions(fd int) bool {
	var info [8]byte
	n, err := readOption(uintptr(fd), unix.IPPROTO_TCP, unix.TCP_INFO, info[:])
	isCut := err == nil && n < len(info)
	return !isCut
}

// controlBytes is the size of the buffer for a packet's control messages, which contain its TTL
// twice.
const controlBytes = 64

// reportHops makes the system report the TTL or hop limit of each packet.
func reportHops(fd int, ipv6 bool) error {
	err := setOption(fd, unix.IPPROTO_IP, unix.IP_RECVTTL, 1)
	if ipv6 {
		err = setOption(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT, 1)
	}
	return os.NewSyscallError("setsockopt RECVTTL", err)
}

// packetHops returns the TTL or hop limit in the control messages of a packet, or fullHops if they
// have none.
func packetHops(control []byte) int {
	for len(control) > 0 {
		h, data, rest, err := unix.ParseOneSocketControlMessage(control)
		if err != nil {
			break
		}

		isTTL := h.Level == unix.IPPROTO_IP && h.Type == unix.IP_TTL
		isHopLimit := h.Level == unix.IPPROTO_IPV6 && h.Type == unix.IPV6_HOPLIMIT
		if len(data) >= 4 && (isTTL || isHopLimit) {
			return int(*(*int32)(unsafe.Pointer(&data[0])))
		}
		control = rest
	}
	return fullHops
}

// ArrivalHops returns the TTL or hop limit with which the first packet of c arrived. It is 255 if
// an agent sent the packet and no router forwarded it. known is false if the system does not report
// it, if c was not accepted from Machine, or at the second call for a connection, because the
// system reports it once.
func ArrivalHops(c net.Conn) (hops int, known bool) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return 0, false
	}

	var headers [120]byte // IP and TCP headers, each at most 60 bytes with their options
	n, err := getsockopt(tcp, unix.IPPROTO_TCP, unix.TCP_SAVED_SYN, headers[:])
	if err != nil || n < 20 {
		return 0, false
	}

	const ttlOffset, hopLimitOffset = 8, 7 // in the headers of IPv4 and IPv6
	switch version := headers[0] >> 4; version {
	case 4:
		return int(headers[ttlOffset]), true
	case 6:
		return int(headers[hopLimitOffset]), true
	}
	return 0, false
}

// sendingHops returns the TTL or hop limit with which c sends. known is false if c isn't an
// operating system socket.
func sendingHops(c net.Conn) (hops int, known bool) {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return 0, false
	}

	level, option := unix.IPPROTO_IP, unix.IP_TTL
	if addrPortOf(c.RemoteAddr()).Addr().Unmap().Is6() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS
	}

	var value [4]byte
	n, err := getsockopt(socket, level, option, value[:])
	if err != nil || n != len(value) {
		return 0, false
	}
	return int(binary.NativeEndian.Uint32(value[:])), true
}

// synIsMissing reports whether the system was asked to save c's first packet. If it was, and
// ArrivalHops found no packet, the system must have answered with a SYN cookie because there were
// too many half-open connections. An attacker can cause that with a flood.
func synIsMissing(c net.Conn) bool {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return false
	}

	var on [4]byte
	n, err := getsockopt(tcp, unix.IPPROTO_TCP, unix.TCP_SAVE_SYN, on[:])
	return err == nil && n == len(on) && on != [4]byte{}
}

// kernelDrops returns how many packets the system dropped because c was not read fast enough.
func kernelDrops(c syscall.Conn) uint64 {
	const drops = 8 // SK_MEMINFO_DROPS of linux/sock_diag.h, an index of 32-bit fields
	var info [(drops + 1) * 4]byte
	n, err := getsockopt(c, unix.SOL_SOCKET, unix.SO_MEMINFO, info[:])
	if err != nil || n < len(info) {
		return 0
	}
	return uint64(*(*uint32)(unsafe.Pointer(&info[drops*4])))
}

// getsockopt reads an option whose value is bytes, for which package unix has no function.
func getsockopt(c syscall.Conn, level, option int, into []byte) (n int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}

	err = raw.Control(func(fd uintptr) {
		n, _ = readOption(fd, level, option, into) // 0 after an error
	})
	return n, err
}

// readOption reads a socket option of the descriptor fd, and returns the length of its value.
func readOption(fd uintptr, level, option int, into []byte) (n int, err error) {
	size := uint32(len(into))
	_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, fd, uintptr(level), uintptr(option),
		uintptr(unsafe.Pointer(&into[0])), uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 {
		return 0, errno
	}
	return int(size), nil
}
