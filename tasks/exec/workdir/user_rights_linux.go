package workdir

import (
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
)

// asUser calls do with the rights that a user has to files; nil is the agent's own user. do must
// not leave its goroutine, because only this thread gets the rights.
func asUser(u *process.User, do func() error) error {
	if u == nil {
		return do()
	}

	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // without an unlock, so that the thread ends with the goroutine
		err := takeRights(u)
		if err == nil {
			err = do()
		}
		done <- err
	}()
	return <-done
}

// takeRights gives this thread the rights of a user to files, and only those. The user cannot send
// signals to the thread, as it could after setuid(2).
func takeRights(u *process.User) error {
	groups := make([]int, len(u.Groups))
	for i, g := range u.Groups {
		groups[i] = int(g)
	}
	if err := unix.Setgroups(groups); err != nil {
		return fmt.Errorf("setgroups: %w", err)
	}

	unix.SetfsgidRetGid(int(u.GID))
	unix.SetfsuidRetUid(int(u.UID)) // this also takes root's right to read everything

	// These calls report no errors, so the ids are read back.
	gid, _ := unix.SetfsgidRetGid(-1)
	uid, _ := unix.SetfsuidRetUid(-1)
	if uint32(gid) != u.GID || uint32(uid) != u.UID {
		return fmt.Errorf("this agent can't act as user %s", u.Name)
	}
	return nil
}
