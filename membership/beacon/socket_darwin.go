package beacon

import "golang.org/x/sys/unix"

// setGroupOptions allows other sockets to bind the same port, which requires SO_REUSEPORT on darwin. socket.receive
// filters out the group's datagrams from other interfaces.
func setGroupOptions(fd, _ int) {
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
}
