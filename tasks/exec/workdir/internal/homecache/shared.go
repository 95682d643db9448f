package homecache

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
)

// SharedLabel describes the shared entry in the output of "scagent cache".
const SharedLabel = "shared by projects (Go, npm, Cargo, pip, uv)"

// sharedCache is a cache that all projects of an owner use together. That is safe only if its tool
// addresses files by content or by version, and allows concurrent use. Sharing a build directory would
// give one project the stale programs of another.
type sharedCache struct {
	inProject string // its path in the project's entry, see cachePlace.name
	isLock    bool   // a file that its tool creates
}

// name returns the name of the cache in the shared entry.
func (c sharedCache) name() string { return path.Base(c.inProject) }

// sharedCaches lists the caches that an owner's projects share.
func sharedCaches() []sharedCache {
	return []sharedCache{
		{inProject: goModules.name},
		{inProject: userCacheDir() + "/go-build"},
		{inProject: userCacheDir() + "/pip"},
		{inProject: uvCache},
		{inProject: uvPythons.name},
		{inProject: npmPackages.name},
		{inProject: "cargo"},
		{inProject: "cargo.lock", isLock: true},
		{inProject: "cargo-mutate.lock", isLock: true},
	}
}

// userCacheDir returns the name of the cachePlace in which this system's tools usually keep their caches.
func userCacheDir() string {
	if runtime.GOOS == "darwin" {
		return "library"
	}
	return "cache"
}

// linkShared links the shared caches into the project's entry. After an error, the project gets a cache of its own.
// shown is the path at which the task sees the shared entry's files, and dir is the task's directory.
//
// The first task in an idle project decides which caches are shared, and tries to replace what earlier tasks
// left in their place. Tasks that join it only fix what needsRepair reports, because a running task may be using
// the rest.
func (h *Held) linkShared(shown, dir string, u *process.User) {
	h.holders.mu.Lock()
	defer h.holders.mu.Unlock()

	isFirst := h.use.shared == nil
	if isFirst {
		h.removeLinks() // a killed agent leaves them behind
		h.use.shared = slices.DeleteFunc(sharedCaches(), func(c sharedCache) bool { return c.isBroughtBy(dir) })
	}

	missing := slices.DeleteFunc(slices.Clone(h.use.shared), func(c sharedCache) bool {
		return !isFirst && !h.needsRepair(c, path.Join(shown, c.name()))
	})
	if len(missing) == 0 {
		return
	}

	// Tasks can write to both directories, so all changes go through a Root.
	project, err := os.OpenRoot(h.Files())
	if err != nil {
		return
	}
	defer project.Close()

	shared, err := os.OpenRoot(h.sharedFiles())
	if err != nil {
		return
	}
	defer shared.Close()

	taskfs.GiveToUser(u, shared, ".")
	adoptWholeNpmCache(shared)
	for _, c := range missing {
		c.link(project, shared, path.Join(shown, c.name()), u)
	}
}

// adoptWholeNpmCache keeps the packages of a shared entry that contains all of ~/.npm, and frees the
// space of the rest. After an error, npm downloads them again.
func adoptWholeNpmCache(shared *os.Root) {
	shared.Rename("npm/_cacache", npmPackages.name)
	shared.RemoveAll("npm")
}

// needsRepair reports whether a task has deleted the project's link to the cache, or damaged its
// target. A lock also needs repair if a task has replaced its link. needsRepair takes far fewer
// system calls than link, which matters in a list of short tasks.
func (h *Held) needsRepair(c sharedCache, target string) bool {
	current, err := os.Readlink(filepath.Join(h.Files(), c.inProject))
	if c.isLock {
		return current != target
	}
	if current != target {
		return errors.Is(err, fs.ErrNotExist)
	}

	info, err := os.Lstat(filepath.Join(h.sharedFiles(), c.name()))
	return err != nil || !info.IsDir() || info.Mode()&0o700 != 0o700
}

// isBroughtBy reports whether the project in dir contains its own copy of the cache, such as
// .cache/pip. Such a project doesn't share that cache, because "cp -r .cache/. ~/.cache" refuses to
// copy a directory onto a symlink.
func (c sharedCache) isBroughtBy(dir string) bool {
	name, isInUserCache := strings.CutPrefix(c.inProject, "cache/")
	if !isInUserCache {
		return false
	}

	info, err := os.Lstat(filepath.Join(dir, ".cache", name))
	return err == nil && info.IsDir()
}

// link makes the cache's path in the project's entry a symlink to target.
//
// The project may already have a directory there, from before the cache was shared, or because a task
// replaced the link.
// If the shared cache is still empty, that directory becomes the shared cache. Otherwise the project
// goes on using its own directory, so no downloads are lost either way.
func (c sharedCache) link(project, shared *os.Root, target string, u *process.User) error {
	if err := taskfs.MkdirAllForUser(u, project, path.Dir(c.inProject)); err != nil {
		return err
	}

	info, err := project.Lstat(c.inProject)
	isLinked := false
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case info.IsDir() && !c.isLock:
		if err := c.adopt(project, shared); err != nil {
			return err
		}
	default:
		// Replace any other file. Cargo's own lock file, for example, wouldn't keep other projects
		// out of the shared registry.
		current, _ := project.Readlink(c.inProject)
		if isLinked = current == target; !isLinked {
			project.Remove(c.inProject) // if this fails, Symlink reports why
		}
	}

	if !c.isLock {
		if err := taskfs.MkdirAllForUser(u, shared, c.name()); err != nil {
			return err
		}
	}
	if isLinked {
		return nil
	}

	if err := project.Symlink(target, c.inProject); err != nil {
		return err
	}
	return taskfs.GiveToUser(u, project, c.inProject)
}

// adopt moves the project's own directory to the shared entry, or removes it if it is empty.
// It fails if both entries have files for this cache.
func (c sharedCache) adopt(project, shared *os.Root) error {
	if err := project.Remove(c.inProject); err == nil {
		return nil
	}

	return taskfs.Move(project, path.Dir(c.inProject), shared, ".", c.name()) // rename replaces only an empty directory
}

// unlinkShared decrements the project's count of holders, and removes its links to the shared
// caches when that reaches zero. The shared entry can then be evicted, and dangling links
// make tools fail. The links would also keep an
// otherwise empty entry on the disk.
func (h *Held) unlinkShared() {
	h.holders.mu.Lock()
	defer h.holders.mu.Unlock()

	h.use.holders--
	if h.use.holders == 0 {
		delete(h.holders.uses, h.project.Dir())
		h.removeLinks()
	}
}

// removeLinks removes the symlinks at the paths of the shared caches in the project's entry.
func (h *Held) removeLinks() {
	project, err := os.OpenRoot(h.Files())
	if err != nil {
		return
	}
	defer project.Close()

	for _, c := range sharedCaches() {
		if _, err := project.Readlink(c.inProject); err == nil {
			project.Remove(c.inProject) // if this fails, the next task checks the link
		}
	}
}
