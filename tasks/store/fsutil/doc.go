// Package fsutil has operations on files that the stores share with clients of the local API, which must not link the
// stores. It is no part of the stable API.
package fsutil
