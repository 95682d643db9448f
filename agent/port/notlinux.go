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

// defaultRoutes returns none, so that OwnAddrs prefers private addresses.
func defaultRoutes() []route { return nil }

// addKinds recognizes the bridges of macOS for virtual machines and containers, which have numbers
// from 100. Other systems do not tell the kind of an interface.
func addKinds(list []iface) ([]iface, error) {
	for n, i := range list {
		if runtime.GOOS == "darwin" && strings.HasPrefix(i.name, "bridge1") && len(i.name) == len("bridge100") {
			list[n].kind = "bridge"
		}
	}
	return list, nil
}
