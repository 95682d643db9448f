//go:build !linux

package host

import "github.com/scagent/scagent/tasks/exec/process"

// Only on Linux do GPUs have device files.

func isDenied(*process.User, string) bool { return false }

func remedyFor(*process.User, string) string { return "" }
