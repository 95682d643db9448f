//go:build !linux

package port

import (
	"context"
	"net"
	"runtime"
	"strings"
	"syscall"
)

// Only Linux supports these functions. Here they do nothing, or report that the value is unknown.

func ownGroupsOnly(int, bool) error { return nil }

func saveSYN(int) {}

func reportHops(int, bool) error { return nil }

const controlBytes = 1

func packetHops([]byte) int { return fullHops }

// ArrivalHops returns the TTL or hop limit with which the first packet of c arrived, which this
// system does not report.
func ArrivalHops(net.Conn) (hops int, known bool) { return 0, false }

func sendingHops(net.Conn) (hops int, known bool) { return 0, false }

func synIsMissing(net.Conn) bool { return false }

func kernelDrops(syscall.Conn) uint64 { return 0 }

func reservePort(context.Context, uint16) net.PacketConn { return nil }

// defaultRoutes returns no routes on this system, so OwnAddrs prefers private addresses.
func defaultRoutes() []route { return nil }

// addKinds marks the bridges that macOS creates for virtual machines and containers, which are
// numbered from bridge100. Other systems don't report an interface's kind.
func addKinds(list []iface) ([]iface, error) {
	for n, i := range list {
		if runtime.GOOS == "darwin" && strings.HasPrefix(i.name, "bridge1") && len(i.name) == len("bridge100") {
			list[n].kind = "bridge"
		}
	}
	return list, nil
}
