//go:build !linux

package fsutil

func syncFileSystem(string, int) (isSynced bool) { return false }

func checkSynced(string) error { return nil }

func deviceOf(string) uint64 { return 0 }
