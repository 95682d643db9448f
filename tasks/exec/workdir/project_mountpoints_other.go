//go:build !linux

package workdir

import "github.com/scagent/scagent/tasks/exec/process"

// Only Linux mounts projects.

func makeMountPoints(*process.User, []string) (release func()) { return func() {} }
func holdMountPoints(*process.User, []string) (release func()) { return func() {} }
