package filetree

import (
	"io/fs"
	"runtime"

	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// noPermissions is the bit in a head's mode that encodes Entry.NoPermissions. Older readers ignore
// it.
const noPermissions = 1 << 9

// ModeToSend returns the mode with which a local file is sent to other hosts, given the mode that
// package os reports. The two differ only on Windows.
func ModeToSend(mode fs.FileMode) fs.FileMode { return modeToSend(runtime.GOOS, mode) }

// modeToSend implements ModeToSend for the system goos. Windows has no permission bits, and package
// os reports its files as writable by all. They are sent as 0644, or 0444 if they are read-only,
// and directories as 0755.
func modeToSend(goos string, mode fs.FileMode) fs.FileMode {
	switch {
	case goos != "windows":
		return mode
	case mode.IsDir(): // on Windows, the read-only attribute doesn't protect a directory
		return fs.ModeDir | ParentMode
	case mode.IsRegular():
		return mode &^ 0o022
	}
	return mode
}

// InputMode returns the mode with which a regular input file is sent to a task. It works like
// ModeToSend, but on Windows it also reads the file's first bytes to decide whether it is
// executable.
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

// headMode returns the mode to store in the entry's head, for a tree that is written on the system
// goos.
func (e *Entry) headMode(goos string) uint32 {
	mode := uint32(modeToSend(goos, e.Mode) & (fs.ModeType | fs.ModePerm))
	if goos == "windows" || e.NoPermissions {
		mode |= noPermissions
	}
	return mode
}

// ModeWith returns the mode to give the entry on a host with the given umask. The umask applies
// only if the entry has NoPermissions. Otherwise the result is e.Mode.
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
