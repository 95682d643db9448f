//go:build !linux

package lazyfs

// Main is the entry point of the helper process. It always fails here, because the helper needs
// Linux.
func Main() int { return 1 }

func checkDevice() error { return ErrNoFUSE }

func startServer(*view, *order) (server, error) { return nil, ErrNoFUSE }
