//go:build unix

package port

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// wildcardSharesPort is true on Unix, where a wildcard socket and a multicast socket can use the
// same UDP port only if both have SO_REUSEADDR.
const wildcardSharesPort = true

// setOption sets a socket option, and ignores the error if the kernel doesn't support it. Old
// kernels, emulators and sandboxes support only some options, and the agent works without any of
// them.
func setOption(fd, level, option, value int) error {
	err := unix.SetsockoptInt(fd, level, option, value)
	if err == unix.ENOPROTOOPT || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

func sharedPacketOptions(fd uintptr, ipv6 bool) error {
	if err := setOption(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return os.NewSyscallError("setsockopt SO_REUSEADDR", err)
	}
	return packetOptions(fd, ipv6)
}

// setHops makes the socket, and connections that it accepts, send with the full TTL.
func setHops(fd uintptr, ipv6 bool) error {
	err := setOption(int(fd), unix.IPPROTO_IP, unix.IP_TTL, fullHops)
	if ipv6 { // the TTL above is for IPv4 on an IPv6 socket, which not every system supports
		err = setOption(int(fd), unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS, fullHops)
	}
	return os.NewSyscallError("setsockopt TTL", err)
}

// errNoIPv6 is the error of systems without IPv6.
const errNoIPv6 = syscall.EAFNOSUPPORT

func isTaken(err error) bool   { return errors.Is(err, syscall.EADDRINUSE) }
func isNotOurs(err error) bool { return errors.Is(err, syscall.EADDRNOTAVAIL) }
func isDenied(err error) bool  { return errors.Is(err, os.ErrPermission) }
