//go:build !linux

package process

import (
	"errors"
)

// AsUser calls do if u is nil, which means the agent's own user. Otherwise it fails, because on
// this system a thread can't take on another user's permissions.
func AsUser(u *User, do func() error) error {
	if u != nil {
		return errors.New("on this system, that only works if tasks run as the agent's user; hint: write the file to $SCAGENT_WORKDIR")
	}
	return do()
}
