// Package duplex carries several bidirectional byte streams over one upgraded HTTP connection.
//
// Each stream has its own flow-control window, so a Conn can always keep reading its connection. A
// stream that nobody reads therefore doesn't delay the other streams, or the discovery that the
// other end is gone. Writes are sent immediately.
//
// Unlike yamux, this package shares no timers across the process. Shared timers would rule out
// tests in simulated time.
//
// # Frames
//
// frame.go gives the byte layout. A frame's body is at most 32 KiB. The types are:
//
//   - 1, open: The client starts a stream, and the worker connects it to the port. At most 1,024
//     can be open.
//   - 2, data: The body contains bytes of the stream. Each direction starts with a window of 1 MiB.
//   - 3, credit: The window grows by 128 KiB.
//   - 4, end: The sender has finished writing.
//   - 5, close: The sender has finished both writing and reading. A body, if present, says why the
//     worker couldn't connect.
package duplex
