//go:build !linux

package workdir

import (
	"errors"

	"github.com/scagent/scagent/tasks/exec/process"
)

// asUser calls do if the task runs as the agent's own user. Here a thread cannot have the rights
// of another user.
func asUser(u *process.User, do func() error) error {
	if u != nil {
		return errors.New("on this system, that only works if tasks run as the agent's user; hint: write the file to $SCAGENT_WORKDIR")
	}
	return do()
}
