// Package squeeze compresses the bodies of HTTP messages between nodes, but only while that saves
// time.
//
// A client calls Links.Accept on its request and Links.Unpack on the response. A server writes its
// response inside Serve. Both sides work with nodes that lack this package, which get and send
// uncompressed (plain) bodies. To compress a request body, the client calls Pack and the server
// NewReader. The client must know that the server supports this.
//
// A body is a sequence of independent blocks, whose layout [Reader] describes.
//
// # When a Writer compresses
//
// A Writer decides for each block. It keeps a credit, measured in time, which grows while the link
// makes it wait, and shrinks while the link is faster than the compressor. It compresses with zstd
// while the credit is positive. After a block that doesn't shrink, it skips more and more data
// before it tries again.
//
// The kernel's buffers hide a slow link from the sender for the first few megabytes. So the
// receiver also measures each link (Links), and its next request sets the sender's initial credit.
//
// The kernel can still move uncompressed blocks from a file to a socket, and from a socket to a
// file.
//
// # Memory
//
// For small blocks (up to 64 KiB), a Writer or Reader has at most two buffers of 64 KiB. All of
// them share four compressors and four decompressors. A large block (up to 1 MiB) takes 2 MiB while
// it is sent, and about as much while it is read. So a process sends at most 32 large blocks at
// once, and uses small blocks beyond that.
package squeeze
