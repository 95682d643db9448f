//go:build !linux

package wire

import (
	"net"
	"time"
)

// tune does nothing: the limit of tune_linux.go exists only on Linux.
func tune(net.Conn) {}

// hostAnswers always returns false, because the check is implemented only for Linux.
func hostAnswers(net.Conn, time.Duration) bool { return false }
