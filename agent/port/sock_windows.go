package port

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// wildcardSharesPort is false, because SO_REUSEADDR would let any program take the port here.
const wildcardSharesPort = false

func sharedPacketOptions(fd uintptr, ipv6 bool) error { return setHops(fd, ipv6) }

// setHops makes the socket send with the full TTL.
func setHops(fd uintptr, ipv6 bool) error {
	err := windows.SetsockoptInt(windows.Handle(fd), windows.IPPROTO_IP, windows.IP_TTL, fullHops)
	if ipv6 { // the TTL above is for IPv4 on an IPv6 socket
		err = windows.SetsockoptInt(windows.Handle(fd), windows.IPPROTO_IPV6, windows.IPV6_UNICAST_HOPS, fullHops)
	}

	if err == windows.WSAENOPROTOOPT || err == windows.WSAEOPNOTSUPP { // the agent works without the option
		return nil
	}
	return os.NewSyscallError("setsockopt TTL", err)
}

// The errors of package syscall come from memnet, and those of package windows from the system.

// errNoIPv6 is the error of systems without IPv6.
const errNoIPv6 = windows.WSAEAFNOSUPPORT

func isTaken(err error) bool {
	return errors.Is(err, windows.WSAEADDRINUSE) || errors.Is(err, syscall.EADDRINUSE)
}

func isNotOurs(err error) bool {
	return errors.Is(err, windows.WSAEADDRNOTAVAIL) || errors.Is(err, syscall.EADDRNOTAVAIL)
}

func isDenied(err error) bool {
	return errors.Is(err, windows.WSAEACCES) || errors.Is(err, os.ErrPermission)
}
