//go:build !linux

package jobs

import (
	"errors"
	"net/netip"
)

// socketOwner fails, because only Linux names the user of a TCP socket.
func socketOwner(_, _ netip.AddrPort) (uid int, err error) { return 0, errors.ErrUnsupported }
