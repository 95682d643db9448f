package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/account"
	"github.com/scagent/scagent/tasks/exec/process"
)

// isDenied reports whether the permissions of a device file in Root keep a user from opening it. A
// nil user is the agent's own. It doesn't open the device, because that would wake the card.
// Drivers and udev grant reading and writing together, so it checks only reading.
func isDenied(u *process.User, device string) bool {
	flags := 0
	if u != nil {
		flags = unix.AT_EACCESS // AsUser doesn't change the real user
	}

	err := process.AsUser(u, func() error {
		return unix.Faccessat(unix.AT_FDCWD, filepath.Join(Root, device), unix.R_OK, flags)
	})
	return errors.Is(err, unix.EACCES)
}

// remedyFor says how to let a user open a device file in Root. A nil user is the agent's own.
func remedyFor(u *process.User, device string) string {
	name := strconv.Itoa(os.Getuid())
	if u != nil {
		name = u.Name
	} else if own, err := account.User(name); err == nil {
		name = own.Username
	}

	const groupReadWrite = 0o060
	var st unix.Stat_t
	if err := unix.Stat(filepath.Join(Root, device), &st); err != nil || st.Gid == 0 || st.Mode&groupReadWrite != groupReadWrite {
		return fmt.Sprintf("let user %s read and write that file, for example with a udev rule", name)
	}

	group := strconv.FormatUint(uint64(st.Gid), 10)
	if g, err := account.Group(group); err == nil {
		group = g.Name
	}

	// A process inherits its groups from the login, unless the agent switches to the user.
	then := "restart the agent"
	if u == nil {
		then = "log in again and restart the agent"
	}
	return fmt.Sprintf(`add %s to the group %s with "sudo usermod -aG %s %s", then %s`, name, group, tasks.QuoteWord(group), tasks.QuoteWord(name), then)
}
