package process

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"

	"github.com/scagent/scagent/tasks/exec/account"
)

// LookupUser looks up a user by name or numeric id, for use as Spec.User. Its error messages are a
// single line.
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

// settableGroups truncates a user's groups to the number that a process can have on the given
// operating system.
func settableGroups(system string, groups []uint32) []uint32 {
	if system == "darwin" {
		return groups[:min(len(groups), maxDarwinGroups)]
	}
	return groups
}
