//go:build linux || darwin

package laidout

import (
	"os"

	"github.com/scagent/scagent/tasks/exec/process"
)

// userID returns the id under which tasks run. A nil user is the agent's own.
func userID(user *process.User) uint32 {
	if user == nil {
		return uint32(os.Geteuid())
	}
	return user.UID
}
