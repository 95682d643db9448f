//go:build !linux

package workdir

import (
	"errors"

	"github.com/scagent/scagent/tasks/exec/process"
)

// asUser calls do if u is nil, which means the agent's own user. Otherwise it fails, because on
// this system a thread can't take on another user's permissions.
func asUser(u *process.User, do func() error) error {
	if u != nil {
		return errors.New("on this system, that only works if tasks run as the agent's user; hint: write the file to $SCAGENT_WORKDIR")
	}
	return do()
}
