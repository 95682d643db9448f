//go:build !linux || !arm

package processor

// armMachine returns "", because this platform has no levels.
func armMachine() string { return "" }
