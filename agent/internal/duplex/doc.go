// Package duplex carries several streams of bytes, in both directions, on one upgraded HTTP connection.
//
// Each stream has a window, so a Conn always reads its connection. A stream that nobody reads therefore delays neither
// the other streams nor the news that the other end is gone. Each write leaves at once.
//
// The package shares no timers. Those of yamux are shared by the whole process, which rules out tests in simulated time.
//
// # Frames
//
// frame.go has the layout. A body has at most 32 KiB. The types are:
//
//   - 1, open: The client starts a stream, and the worker connects it to the port. At most 1,024 are open.
//   - 2, data: The body has bytes of the stream. Each direction starts with a window of 1 MiB.
//   - 3, credit: The window grows by 128 KiB.
//   - 4, end: The sender writes no more.
//   - 5, close: The sender neither writes nor reads any more. A body says why the worker could not connect.
package duplex
