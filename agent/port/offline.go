package port

import (
	"net"
	"net/netip"
	"slices"
)

// WatchOffline returns a function that reports whether this host has lost its network, meaning that
// a network card was connected when WatchOffline was called, and none is connected any more. The
// function always reports false if bound is a loopback address, or if n isn't the real network.
func WatchOffline(n Network, bound netip.Addr) func() bool {
	isOnMachine := n == nil || n == Machine
	if !isOnMachine || bound.IsLoopback() {
		return func() bool { return false }
	}
	return watchOffline(net.Interfaces)
}

func watchOffline(list func() ([]net.Interface, error)) func() bool {
	before, _ := list() // after an error, the host never counts as offline
	wasOnline := slices.ContainsFunc(before, hasLink)

	return func() bool {
		now, err := list()
		return wasOnline && err == nil && !slices.ContainsFunc(now, hasLink)
	}
}

// hasLink reports whether i is a network card that is connected.
func hasLink(i net.Interface) bool {
	const connected = net.FlagUp | net.FlagRunning
	return i.Flags&(connected|net.FlagLoopback) == connected && !IsVirtual(i.Name)
}
