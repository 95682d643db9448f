//go:build unix

package home

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/account"
)

const noFollow = unix.O_NOFOLLOW

// maxSocketPath is the maximum length of the path of a socket, see unix(7).
const maxSocketPath = len(unix.RawSockaddrUnix{}.Path) - 1

func checkSocketPath(path string) error {
	if n := len(path) + len(bindSuffix); n > maxSocketPath { // listen creates it under the longer path
		return fmt.Errorf("the agent's socket path %s is %d bytes too long; hint: set XDG_RUNTIME_DIR to a shorter path", path, n-maxSocketPath)
	}
	return nil
}

const bindSuffix = ".new/s"

// listen creates a socket that no other user can open at any moment: it is created in a private
// directory, and gets its mode before it is moved to its path. Members of the group gid can open
// it, unless that is -1.
func listen(path string, gid int) (*net.UnixListener, error) {
	dir := filepath.Dir(path + bindSuffix)
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o700); err != nil { // whatever the umask
		return nil, err
	}

	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path + bindSuffix, Net: "unix"})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false) // the socket is about to be renamed

	if err := publishSocket(path+bindSuffix, path, gid); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// publishSocket gives a socket its group and its mode, and then moves it to its path.
func publishSocket(from, to string, gid int) error {
	mode := fs.FileMode(0o600)
	if gid >= 0 {
		mode = 0o660
		if err := os.Chown(from, -1, gid); err != nil {
			return fmt.Errorf("%w: %w", errNotGiven, err)
		}
	}

	if err := os.Chmod(from, mode); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// groupID returns the number of a group. The group may be a number without a name.
func groupID(group string) (int, error) {
	number := group
	if g, err := account.Group(group); err == nil {
		number = g.Gid
	}

	// Allow only 31 bits, because chown(2) treats the largest 32-bit number as "no change".
	n, err := strconv.ParseUint(number, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("group %q doesn't exist; hint: create it, or choose another with -api-group", group)
	}
	return int(n), nil
}

// socketGroup returns the group that may open the socket besides its owner, or "" for none.
func socketGroup(path string) string {
	fi, err := os.Lstat(path)
	if err != nil || fi.Mode().Perm()&0o020 == 0 {
		return ""
	}

	_, gid, _ := FileOwner(fi)
	number := strconv.Itoa(gid)
	if g, err := account.Group(number); err == nil {
		return g.Name
	}
	return number
}

// FileOwner returns the user and the group of a file. ok is false on systems without them.
func FileOwner(fi fs.FileInfo) (uid, gid int, ok bool) {
	st, ok := fi.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(st.Uid), int(st.Gid), true
}

// mayOpen returns an error if this process may not connect to a socket.
func mayOpen(socket string) error {
	return unix.Faccessat(unix.AT_FDCWD, socket, unix.W_OK, unix.AT_EACCESS)
}

// running reports whether a process exists, even as a zombie.
func running(pid int) bool {
	return pid > 0 && !errors.Is(unix.Kill(pid, 0), unix.ESRCH)
}

// HasSockets reports whether the system has unix sockets.
func HasSockets() bool { return true }
