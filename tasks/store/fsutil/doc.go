// Package fsutil provides the file operations that both scagent's stores and the clients of its
// local API need, such as atomic writes and syncs. It is separate because those clients must not
// link the stores.
package fsutil
