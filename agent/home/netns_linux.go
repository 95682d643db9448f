package home

import (
	"fmt"
	"net"

	"golang.org/x/sys/unix"
)

// netNS returns the inode of the network namespace of this process.
func netNS() (uint64, error) {
	var st unix.Stat_t
	if err := unix.Stat("/proc/self/ns/net", &st); err != nil {
		return 0, fmt.Errorf("find out this process's network namespace: stat /proc/self/ns/net: %w", err)
	}
	return st.Ino, nil
}

// peerNetNS returns the inode of the network namespace of the process at the other end of c. It
// fails for a process that this one cannot see or may not inspect.
func peerNetNS(c *net.UnixConn) (uint64, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}

	var peer *unix.Ucred
	var peerErr error
	err = raw.Control(func(fd uintptr) {
		peer, peerErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	if err != nil {
		return 0, err
	}
	if peerErr != nil {
		return 0, peerErr
	}

	var st unix.Stat_t
	if err := unix.Stat(fmt.Sprintf("/proc/%d/ns/net", peer.Pid), &st); err != nil {
		return 0, err
	}
	return st.Ino, nil
}
