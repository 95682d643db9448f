//go:build !linux

package jobcmd

import (
	"errors"
	"net/netip"
)

// socketOwner always fails, because looking up the owner of a TCP socket is only supported on
// Linux.
func socketOwner(_, _ netip.AddrPort) (uid int, err error) { return 0, errors.ErrUnsupported }
