package guard

import (
	"bytes"
	"io"
	"time"
)

// rejectOld answers a push/pull of version 1 with an error message, which appears in the other node's log.
func (s *Stream) rejectOld() {
	s.Conn.SetDeadline(time.Now().Add(time.Second))
	s.Conn.Write(encodeMessage(nil, MsgErr, errorReply{s.guard.OldVersionReply}))

	if c, ok := s.Conn.(interface{ CloseWrite() error }); ok { // closing with unread input would reset the connection
		c.CloseWrite()
	}
	io.CopyN(io.Discard, s.in, maxStreamStateBytes)
}

// isOldPushPull reports whether a stream starts with a push/pull of version 1.
func (g *Guard) isOldPushPull(b []byte) bool {
	rest, ok := bytes.CutPrefix(b, g.OldLabel)
	return ok && len(g.OldLabel) > 0 && len(rest) > 0 && MessageType(rest[0]) == MsgPushPull
}
