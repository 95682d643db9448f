//go:build !linux

package lazyfs

// Main is the helper process, which only Linux has.
func Main() int { return 1 }

func checkDevice() error { return ErrNoFUSE }

func startServer(*view, *order) (server, error) { return nil, ErrNoFUSE }
