package process

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"

	"github.com/scagent/scagent/tasks/exec/account"
)

// LookupUser returns the user with a name or a numeric id, for Spec.User. An error is one line.
func LookupUser(name string) (*User, error) {
	u, err := account.User(name)
	if err != nil {
		return nil, err
	}

	uid, err1 := strconv.ParseUint(u.Uid, 10, 32)
	gid, err2 := strconv.ParseUint(u.Gid, 10, 32)
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("user %.64q: this system doesn't have numeric user IDs", name)
	}

	groups, err := account.GroupIDs(u)
	if err != nil {
		return nil, fmt.Errorf("user %.64q: can't look up its groups: %w", name, err)
	}

	return &User{Name: u.Username, UID: uint32(uid), GID: uint32(gid), Groups: settableGroups(runtime.GOOS, groups)}, nil
}

// maxDarwinGroups is the longest list that setgroups(2) accepts on macOS, where an administrator often has more groups.
const maxDarwinGroups = 16

// settableGroups returns the first groups of a user that a process can have on a system.
func settableGroups(system string, groups []uint32) []uint32 {
	if system == "darwin" {
		return groups[:min(len(groups), maxDarwinGroups)]
	}
	return groups
}
