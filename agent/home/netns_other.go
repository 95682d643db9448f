//go:build !linux

package home

import "net"

// netNS returns 0, because only Linux has network namespaces.
func netNS() (uint64, error) { return 0, nil }

// peerNetNS returns 0, as netNS does.
func peerNetNS(*net.UnixConn) (uint64, error) { return 0, nil }
