package wire

import "encoding/binary"

// Window is how many bytes of output, of both streams together, a worker may send for an
// attempt before the master has sent a window frame. The master may widen it, up to MaxWindow.
const Window = 256 << 10

// MaxWindow is the largest window of an attempt.
const MaxWindow = 4 << 20

// MaxWindowGrowth limits the total number of bytes by which all of one master's windows, or all of
// one worker's, may exceed Window.
const MaxWindowGrowth = 32 << 20

// WidenHandler is implemented by a FromMaster whose output windows can grow. If it isn't
// implemented, the link skips widen frames.
type WidenHandler interface {
	// Widen allows a window of size bytes until the next Reattach. The worker may use a smaller one.
	Widen(l *Link, k Key, size uint32)
}

// SendWiden allows an attempt a larger window on this link.
func (l *Link) SendWiden(k Key, size uint32) error {
	return l.sendKeyed(typeWiden, k, binary.BigEndian.AppendUint32(nil, size)...)
}
