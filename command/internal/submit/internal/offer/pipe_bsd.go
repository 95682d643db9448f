//go:build unix && !linux

package offer

// peekPipe is nil, because only Linux can copy from a pipe without consuming.
var peekPipe func(fd int, p []byte) (int, error)
