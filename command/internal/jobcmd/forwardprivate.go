package jobcmd

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
)

// hasPrivatePorts says that this system supports forward -private.
const hasPrivatePorts = runtime.GOOS == "linux"

// openPortText returns the warning about a port without -private.
func openPortText() string {
	const text = "any user on this host can connect to the port"
	if hasPrivatePorts {
		return text + "; hint: to accept only your own connections, add -private"
	}
	return text
}

// checkPrivate returns an error if the kernel can't tell us who owns a socket, in which case
// -private would refuse every connection.
func checkPrivate(listener net.Listener) error {
	if _, err := socketOwner(addrPortOf(listener.Addr()), netip.AddrPort{}); err != nil {
		return fmt.Errorf("-private can't identify users on this host: %w; note: it needs the kernel module tcp_diag", err)
	}
	return nil
}

// checkOwnUser returns an error unless conn comes from a program that runs as the same user as this
// process.
func checkOwnUser(conn net.Conn) error {
	uid, err := socketOwner(addrPortOf(conn.RemoteAddr()), addrPortOf(conn.LocalAddr()))
	if err != nil {
		return fmt.Errorf("-private refused a connection from an unknown user: %w", err)
	}

	if uid != os.Geteuid() {
		return fmt.Errorf("-private refused a connection from user ID %d", uid)
	}
	return nil
}

func addrPortOf(addr net.Addr) netip.AddrPort {
	parsed, _ := netip.ParseAddrPort(addr.String()) // the zero value matches no socket
	return parsed
}

// reset closes conn with a TCP reset, so that the other program sees an error rather than an empty
// response.
func reset(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	conn.Close()
}
