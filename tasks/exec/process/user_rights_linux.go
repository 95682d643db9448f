package process

import (
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// AsUser calls do with the file permissions of the user u, or the agent's own if u is nil. Only
// do's thread gets those permissions, so do must not hand work to another goroutine.
func AsUser(u *User, do func() error) error {
	if u == nil {
		return do()
	}

	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		err := takeRights(u)
		if err == nil {
			err = do()
		}
		done <- err
	}()
	return <-done
}

// takeRights gives this thread the file permissions of u, and nothing else of that user. In
// particular, the user can't send signals to the thread, as it could after setuid(2).
func takeRights(u *User) error {
	groups := make([]int, len(u.Groups))
	for i, g := range u.Groups {
		groups[i] = int(g)
	}
	if err := unix.Setgroups(groups); err != nil {
		return fmt.Errorf("setgroups: %w", err)
	}

	unix.SetfsgidRetGid(int(u.GID))
	unix.SetfsuidRetUid(int(u.UID)) // this also drops root's permission to read everything

	// These calls report no errors, so the ids are read back.
	gid, _ := unix.SetfsgidRetGid(-1)
	uid, _ := unix.SetfsuidRetUid(-1)
	if uint32(gid) != u.GID || uint32(uid) != u.UID {
		return fmt.Errorf("this agent can't act as user %s", u.Name)
	}
	return nil
}
