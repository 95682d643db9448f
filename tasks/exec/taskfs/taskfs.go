// Package taskfs creates, lists, moves and removes files in directories that tasks can write to. A
// task may have left anything there, such as links, pipes and directories without permissions.
package taskfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/taskerr"
)

// MaxListedEntries limits how many names are read from a directory that a task may have filled.
const MaxListedEntries = 1024

// Failure returns an error whose cause is this machine, not the task. what names the failed step.
func Failure(what string, err error) error {
	text := fmt.Sprintf("%s: %v", what, err)
	if errno.DiskFull(err) {
		text = what + ": the disk with the work directories is full"
	}
	if isLostUpload(err) {
		text = what + ": its stored copy is damaged or was deleted; hint: submit the job again, which uploads it again"
	}
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() > 0 {
		text += "; hint: this worker isn't root, so make all files readable by their owner with: chmod -R u+rX"
	}
	return &process.Error{Code: tasks.Internal, Text: text, Err: err}
}

// isLostUpload reports whether err means that the master no longer has a file of the task. A temporary
// file is another matter, because the master makes it again.
func isLostUpload(err error) bool {
	_, isTemp := errors.AsType[*execution.TempError](err)
	return !isTemp && (errors.Is(err, taskerr.ErrBlobNotFound) || errors.Is(err, taskerr.ErrBlobCorrupt))
}

// MakeRoot makes a directory for work directories. If the directory exists, MakeRoot
// only sets its mode.
func MakeRoot(root string) error {
	if err := os.MkdirAll(filepath.Dir(root), 0o755); err != nil {
		return err
	}
	if err := os.Mkdir(root, 0o711); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return os.Chmod(root, 0o711)
}

// MkdirAllForUser makes a directory and those above it, for the task's user.
func MkdirAllForUser(u *process.User, root *os.Root, dir string) error {
	if dir == "." {
		return nil
	}
	if err := MkdirAllForUser(u, root, path.Dir(dir)); err != nil {
		return err
	}

	if err := root.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, err := root.Lstat(dir); err == nil && info.IsDir() && info.Mode()&0o700 != 0o700 { // an earlier task removed its permissions
		root.Chmod(dir, info.Mode()|0o700) // if this fails, the tool that uses it will
	}
	return GiveToUser(u, root, dir)
}

// GiveToUser makes the task's user the owner of a file or link. u may be nil.
func GiveToUser(u *process.User, root *os.Root, name string) error {
	if u == nil {
		return nil
	}
	return root.Lchown(name, int(u.UID), int(u.GID))
}

// NamesIn returns the sorted names in a directory, up to MaxListedEntries. It returns none after an error.
func NamesIn(root *os.Root, dir string) []string {
	f, err := root.Open(dir + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return nil
	}
	defer f.Close()

	names, _ := f.Readdirnames(MaxListedEntries)
	slices.Sort(names)
	return names
}

// Move moves the entry name from fromDir in one root to toDir in another. Both directories must
// exist. It works only on Unix.
func Move(from *os.Root, fromDir string, to *os.Root, toDir, name string) error {
	source, err := from.Open(fromDir + "/.")
	if err != nil {
		return err
	}
	defer source.Close()

	target, err := to.Open(toDir + "/.")
	if err != nil {
		return err
	}
	defer target.Close()

	return moveBetween(source, target, name)
}
