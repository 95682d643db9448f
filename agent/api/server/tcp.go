package server

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/net/netutil"

	"github.com/scagent/scagent/tasks/exec/errno"
)

// maxConns limits the number of TCP connections, which any user of the host can open. Further
// connections wait for a free place. Connections without the token are closed quickly.
const maxConns = 256

// ListenTCP opens the listener for the API over TCP. Port 0 selects any free port.
func ListenTCP(ctx context.Context, addr netip.AddrPort) (net.Listener, error) {
	return Listen(ctx, "tcp", addr.String(), maxConns)
}

// Listen returns a listener on addr that accepts at most conns connections at a time. Further
// connections wait.
func Listen(ctx context.Context, network, addr string, conns int) (net.Listener, error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, network, addr)
	if errno.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%s is already in use; hint: choose another port, or 0 for any free port", addr)
	}
	if err != nil {
		return nil, err
	}
	return netutil.LimitListener(l, conns), nil
}

// Hosts returns the Host header values that an API bound to this address should accept, for use as
// Options.Hosts.
func Hosts(bound netip.AddrPort) []string {
	port := strconv.Itoa(int(bound.Port()))
	hosts := []string{"127.0.0.1:" + port, "localhost:" + port, "[::1]:" + port}
	if own := bound.String(); !slices.Contains(hosts, own) {
		hosts = append(hosts, own)
	}

	if port == "80" { // clients omit the default port
		for _, h := range slices.Clone(hosts) {
			hosts = append(hosts, strings.TrimSuffix(h, ":80"))
		}
	}
	return hosts
}
