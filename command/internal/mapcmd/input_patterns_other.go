//go:build !windows

package mapcmd

// unexpandedLine returns "", because the user's shell has expanded the patterns.
func unexpandedLine() string { return "" }
