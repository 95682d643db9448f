//go:build !linux

package main

// networkRows returns no rows, because they need network namespaces.
func networkRows() []row { return nil }
