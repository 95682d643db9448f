package wire

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// maxUnsentBytes is how much unsent data the kernel accepts. Its default is megabytes, and
// control frames would wait behind them on a slow network.
const maxUnsentBytes = 128 << 10

// tune limits the unsent data of a TCP connection. It ignores errors and other kinds of
// connections, because only the delay depends on it.
func tune(conn net.Conn) {
	control(conn, func(fd int) { unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsentBytes) })
}

// hostAnswers reports whether the other host's kernel has acknowledged everything that was sent, or
// has acknowledged anything within the given time. If so, the host is reachable and the other
// process still exists.
func hostAnswers(conn net.Conn, within time.Duration) (answers bool) {
	control(conn, func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}

		sinceAck := time.Duration(info.Last_ack_recv) * time.Millisecond
		answers = info.Unacked == 0 || sinceAck < within
	})
	return answers
}

// control calls f with the socket of a TCP connection. It does nothing for other connections.
func control(conn net.Conn, f func(fd int)) {
	c, ok := innermost(conn).(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := c.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}
