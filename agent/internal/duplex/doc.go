// Package duplex carries several streams of bytes, in both directions, on one upgraded HTTP connection.
//
// Each stream has a window, so a Conn always reads its connection. A stream that nobody reads therefore delays neither
// the other streams nor the news that the other end is gone. Each write leaves at once.
//
// The package shares no timers. Those of yamux are shared by the whole process, which rules out tests in simulated time.
//
// docs/internals/protocol.md describes the frames, under "Sessions".
package duplex
