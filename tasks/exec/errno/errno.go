// Package errno recognizes disk and socket errors on all operating systems.
//
// On Windows, package syscall defines ENOSPC, ECONNREFUSED and the like with numbers that the
// system never returns, so errors.Is does not match them.
//
// The package imports no other package of this module, so every package may import it.
package errno

import (
	"errors"
	"runtime"
	"slices"
	"syscall"
)

// onWindows maps each Unix error to the error numbers that Windows returns instead.
var onWindows = map[syscall.Errno][]syscall.Errno{
	syscall.ENOSPC:       {39, 112},          // ERROR_HANDLE_DISK_FULL, ERROR_DISK_FULL
	syscall.EDQUOT:       {1295},             // ERROR_DISK_QUOTA_EXCEEDED
	syscall.EADDRINUSE:   {10048},            // WSAEADDRINUSE
	syscall.ECONNREFUSED: {1225, 10061},      // ERROR_CONNECTION_REFUSED, WSAECONNREFUSED
	syscall.ECONNRESET:   {64, 10053, 10054}, // ERROR_NETNAME_DELETED, WSAECONNABORTED, WSAECONNRESET
	syscall.EPIPE:        {109, 232},         // ERROR_BROKEN_PIPE, ERROR_NO_DATA
}

// Is is like errors.Is, but also finds the error that this system returns instead of target.
func Is(err, target error) bool { return isOn(runtime.GOOS, err, target) }

// DiskFull reports whether err means that a disk is full or the user's quota is exceeded.
func DiskFull(err error) bool { return Is(err, syscall.ENOSPC) || Is(err, syscall.EDQUOT) }

func isOn(goos string, err, target error) bool {
	if errors.Is(err, target) {
		return true
	}

	number, isNumber := target.(syscall.Errno)
	if goos != "windows" || !isNumber {
		return false
	}
	return slices.ContainsFunc(onWindows[number], func(n syscall.Errno) bool { return errors.Is(err, n) })
}
