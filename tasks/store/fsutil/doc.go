// Package fsutil provides the file operations that both scagent's stores and the clients of its
// local API need, such as atomic writes and syncs. It is separate because those clients must not
// link the stores.
//
// It is one of scagent's building blocks, and isn't meant for direct use, though its exported names
// stay compatible.
package fsutil
