//go:build !linux || !arm

package processor

// armMachine returns "", because only 32-bit ARM on Linux has architecture levels.
func armMachine() string { return "" }
