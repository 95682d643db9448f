package netchange

import (
	"context"
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/membership/wake"
)

const groups = unix.RTMGRP_LINK |
	unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV4_ROUTE |
	unix.RTMGRP_IPV6_IFADDR | unix.RTMGRP_IPV6_ROUTE

// followKernel signals changed once at the start, and again for each change that netlink reports,
// until ctx ends or netlink fails.
func followKernel(ctx context.Context, changed wake.Signal) {
	reports, err := subscribe()
	if err != nil {
		return
	}
	defer reports.Close()
	defer context.AfterFunc(ctx, func() { reports.Close() })()

	// Only the arrival of a report matters, not its contents. ENOBUFS means that the kernel has
	// dropped some reports.
	var header [unix.SizeofNlMsghdr]byte
	for err == nil || errors.Is(err, unix.ENOBUFS) {
		changed.Send()
		_, err = reports.Read(header[:])
	}
}

func subscribe() (*os.File, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, err
	}

	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}); err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), "netlink"), nil
}
