package tree

import (
	"io/fs"
	"runtime"

	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// noPermissions is a bit in the mode of a head, for Entry.NoPermissions. Older readers ignore it.
const noPermissions = 1 << 9

// ModeToSend returns the mode under which a file of this host travels. mode is the one that package os reports.
func ModeToSend(mode fs.FileMode) fs.FileMode { return modeToSend(runtime.GOOS, mode) }

// modeToSend is ModeToSend for any system. Windows has no permission bits, and package os reports its files as
// writable for all. They travel as 0644, or 0444 if they are read-only, and directories as 0755.
func modeToSend(goos string, mode fs.FileMode) fs.FileMode {
	switch {
	case goos != "windows":
		return mode
	case mode.IsDir(): // the attribute read-only does not protect a directory there
		return fs.ModeDir | ParentMode
	case mode.IsRegular():
		return mode &^ 0o022
	}
	return mode
}

// InputMode is ModeToSend for a regular file that a task gets. On Windows, its first bytes say whether it is executable.
func InputMode(file string, mode fs.FileMode) fs.FileMode { return inputMode(runtime.GOOS, file, mode) }

func inputMode(goos, file string, mode fs.FileMode) fs.FileMode {
	if goos != "windows" {
		return mode
	}

	head, _ := shebang.ReadHead(file) // the caller reports a file that it cannot read
	if shebang.IsExecutable(head) {
		mode |= 0o111
	}
	return modeToSend(goos, mode)
}

// headMode returns the mode of an entry as a tree of a system has it.
func (e *Entry) headMode(goos string) uint32 {
	mode := uint32(modeToSend(goos, e.Mode) & (fs.ModeType | fs.ModePerm))
	if goos == "windows" || e.NoPermissions {
		mode |= noPermissions
	}
	return mode
}

// ModeWith returns the mode that the entry gets on a host with a umask. That is its own, unless it has NoPermissions.
func (e *Entry) ModeWith(umask fs.FileMode) fs.FileMode {
	if !e.NoPermissions {
		return e.Mode
	}

	mode := e.Mode
	if mode&0o200 != 0 {
		mode |= 0o222
	}
	return mode &^ umask.Perm()
}
