//go:build !linux

// Package mountpoint does nothing here, because only Linux mounts projects.
package mountpoint

import "github.com/scagent/scagent/tasks/exec/process"

func Make(*process.User, []string) (release func()) { return func() {} }
func Hold(*process.User, []string) (release func()) { return func() {} }
