// Package stablepath gives the tasks of a project the same directory, on a worker without mounts.
//
// Tools such as CMake store a project's path in the files that they generate. So when a project
// can't be mounted, its successive tasks get the same "stable path". That path is next to the root
// rather than inside it, because the root's name changes each time the agent starts:
//
//	project-KEY-N/       exists while an attempt holds it
//	project-KEY-N/ROOT   an empty file with the name of the root, for Free
//	project-KEY-N/task/  HOME, with the copy of the project
//
// These are the project's usual paths. A task waits for the one that is in use in its files (see
// package pathuse). Otherwise it prefers one that its files mention, and then the lowest free number.
//
// Tasks of a list that run side by side can't share a path, so they get project-KEY-side-N instead,
// with a number above all that are in use in their files. Their results therefore never make a later
// task wait, or lead it into another task's copy. While they run, an empty file stands at the usual
// path unless a task holds it, so that following that path fails rather than recreates it.
package stablepath

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks/exec/taskfs"
)

// A path's name consists of Prefix, the project's key, SideSuffix for a side path, and a number.
const (
	Prefix     = "project-"
	SideSuffix = "-side"
)

// Path is a stable path, Dir, of the worker whose work directories are in Root. Its methods are safe
// for concurrent use.
type Path struct{ Root, Dir string }

// Numbered returns the path name-N next to root.
func Numbered(root, name string, n int) Path {
	return Path{root, filepath.Join(filepath.Dir(root), name+"-"+strconv.Itoa(n))}
}

// Claim takes and makes the first free path of the form name-N, where N is at least first. The caller
// must release the path, unless there is an error.
func Claim(root, name string, first int) (Path, error) {
	for number := first; ; number++ {
		p := Numbered(root, name, number)
		if !p.Take() {
			continue
		}
		if err := p.Make(); !errors.Is(err, fs.ErrExist) {
			return p, err
		}
	}
}

// Make makes the directory for a path that the caller has taken. After an error the path is released.
// The error is fs.ErrExist if the directory belongs to another agent, or cannot be cleared.
func (p Path) Make() (err error) {
	defer func() {
		if err != nil {
			p.Release()
		}
	}()

	if err := taskfs.MakeRoot(p.Root); err != nil {
		return err
	}

	err = os.Mkdir(p.Dir, 0o700)
	if errors.Is(err, fs.ErrExist) && !isOfOtherRoot(p.Dir, p.Root) { // a tool recreated it by following a stored path
		taskfs.RemoveAll(p.Dir) // if this fails, so does Mkdir
		err = os.Mkdir(p.Dir, 0o700)
	}
	if err != nil {
		return err
	}

	err = os.WriteFile(markOfRoot(p.Dir, p.Root), nil, 0o600)
	if err == nil {
		err = os.Chmod(p.Dir, 0o711) // the task's user must pass through it
	}
	if err != nil {
		return errors.Join(err, taskfs.RemoveAll(p.Dir))
	}
	return nil
}

// isOfOtherRoot reports whether a stable path is marked as belonging to another root that still
// exists. It is also true for an empty directory, which another agent may be about to mark.
func isOfOtherRoot(dir, root string) bool {
	entries, err := os.ReadDir(dir)
	if err != nil && isPlaceholder(dir) {
		return false
	}

	return len(entries) == 0 || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		other := filepath.Join(filepath.Dir(root), e.Name())
		_, err := os.Lstat(other)
		return e.Type().IsRegular() && other != root && err == nil
	})
}

// isPlaceholder reports whether a stable path is occupied by the empty file that blocks it.
func isPlaceholder(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.Mode().IsRegular()
}

// markOfRoot returns the file that marks a stable path as belonging to root.
func markOfRoot(dir, root string) string { return filepath.Join(dir, filepath.Base(root)) }

// Free moves the project copies that root's attempts have left next to root into root
// itself. The next agent can then use their paths while root is still being removed. Errors are
// ignored, since they only leave a path unavailable.
func Free(root string) {
	parent := filepath.Dir(root)
	entries, _ := os.ReadDir(parent)

	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), Prefix) {
			continue
		}

		dir := filepath.Join(parent, e.Name())
		if _, err := os.Lstat(markOfRoot(dir, root)); err == nil || e.Type().IsRegular() {
			os.Rename(dir, filepath.Join(root, e.Name()))
		}
	}
}
