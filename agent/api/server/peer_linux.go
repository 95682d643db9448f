package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// peerUser returns the number of the user whose program has sent a request over TCP from
// this host. The kernel lists the owner of the client's end of the connection, see proc_net_tcp(5).
func peerUser(r *http.Request) (int, error) {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return 0, errors.New("the connection has no address")
	}

	client, err := netip.ParseAddrPort(r.RemoteAddr)
	server, serverErr := netip.ParseAddrPort(local.String())
	if err := errors.Join(err, serverErr); err != nil {
		return 0, err
	}

	// The columns of a table of sockets.
	const localColumn, remoteColumn, uidColumn = 1, 2, 7

	for table, bytes := range map[string]int{"/proc/self/net/tcp": 4, "/proc/self/net/tcp6": 16} {
		text, _ := os.ReadFile(table) // IPv6 may be missing
		for line := range strings.Lines(string(text)) {
			w := strings.Fields(line)
			if len(w) <= uidColumn {
				continue
			}
			if w[localColumn] == kernelAddr(client, bytes) && w[remoteColumn] == kernelAddr(server, bytes) {
				uid, err := strconv.ParseUint(w[uidColumn], 10, 32)
				return int(uid), err // wraps as os.Getuid does on 32 bits
			}
		}
	}
	return 0, fmt.Errorf("the kernel lists no connection from %s", client)
}

// kernelAddr formats an address as /proc/net/tcp does: the IP as 32-bit hexadecimal words in host
// byte order, followed by the port. bytes is the length of the IP, 4 or 16.
func kernelAddr(a netip.AddrPort, bytes int) string {
	ip := a.Addr().As16() // an IPv4 address is in the last four bytes
	text := ""
	for i := 16 - bytes; i < 16; i += 4 {
		text += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(ip[i:]))
	}
	return fmt.Sprintf("%s:%04X", text, a.Port())
}
