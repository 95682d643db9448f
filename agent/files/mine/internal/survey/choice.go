package survey

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// SystemDirs are the directories that hold a Linux system's programs and the data that they read.
var SystemDirs = []string{
	"/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32", "/usr", "/etc", "/opt", "/nix/store", "/gnu/store",
	"/var/cache/fontconfig", "/var/lib/ghostscript", "/var/lib/texmf",
}

// Wish describes which programs and files the snapshot should contain. Its paths are absolute.
type Wish struct {
	Env      map[string]string // the user's environment
	System   []string          // usually SystemDirs
	Programs []string          // the programs that a task runs by path

	Include, Exclude []string
	Project          string   // the project, which is uploaded separately; may be empty
	WorkDir          string   // the user's current directory
	Private          []string // additional files that must not be uploaded
}

// reach says how much of a directory the snapshot includes. If several values apply, the highest
// wins.
type reach int

const (
	sharedLibraries reach = iota + 1 // shared libraries directly in the directory
	programFiles                     // programs, shared libraries and world-readable files directly in the directory
	publicFiles                      // world-readable files, at any depth
	allFiles                         // files of any mode, except the private files that withhold removes
)

// choice holds the paths that a snapshot includes. A root is a directory to scan, and a single is
// one entry that is included by itself. No path has a symbolic link before its last element.
type choice struct {
	*Wish
	home, project, workDir string
	system                 []string // the entries of Wish.System that exist

	roots   map[string]reach
	singles map[string]bool // files, symbolic links, and directories without their contents
	skipped map[string]bool // paths that scans skip; a root below one is still scanned
	asked   map[string]bool // the real paths of Wish.Include

	examined  map[string]bool // directories that examinePrograms has visited
	libraries map[string]bool // installations in which interpreters look for modules
	managed   map[string]bool // installations that contain other installations, such as ~/.pyenv
}

// addEmptyDirs includes some directories without their contents, so that the files that a task
// misses in them can be reported. One is the project's parent: if the worker had to create it,
// lookups in it would never reach the snapshot. The others are ~/.config, ~/.local/share and
// ~/.local/lib: a lookup ends at the first missing directory, so without them the worker wouldn't
// learn which path below them the task wanted.
func (c *choice) addEmptyDirs() {
	dirs := []string{filepath.Dir(c.project)}
	for _, name := range []string{".config", ".local/share", ".local/lib"} {
		dirs = append(dirs, filepath.Join(c.home, name))
	}

	for _, dir := range dirs {
		if dir = c.trace(dir); isDir(dir) {
			c.singles[dir] = true
		}
	}
}

func choose(w *Wish) (*choice, error) {
	c := &choice{
		Wish:      w,
		roots:     map[string]reach{},
		singles:   map[string]bool{},
		skipped:   map[string]bool{},
		asked:     map[string]bool{},
		examined:  map[string]bool{},
		libraries: map[string]bool{},
		managed:   map[string]bool{},
	}

	c.project = realPath(w.Project)
	c.workDir = realPath(w.WorkDir)
	if c.home = c.trace(w.Env["HOME"]); c.home != "" {
		c.singles[c.home] = true
	}

	c.addEmptyDirs()

	for _, dir := range w.System {
		if dir = c.trace(dir); dir != "" {
			c.system = append(c.system, dir)
			c.addRoot(dir, publicFiles)
		}
	}
	c.addInstallations()

	for _, path := range w.Include {
		if err := c.include(path); err != nil {
			return nil, err
		}
	}

	c.skipped[c.project] = true
	c.skipped[c.home] = true
	for _, path := range slices.Concat(w.Exclude, w.Private, c.privatePaths()) {
		c.exclude(path)
	}
	return c, nil
}

func (c *choice) addRoot(dir string, r reach) {
	if c.isTooWide(dir) {
		return
	}
	if isDir(dir) {
		c.roots[dir] = max(c.roots[dir], r)
	}
}

// isTooWide reports whether a directory is or contains the home directory or ~/.local.
func (c *choice) isTooWide(dir string) bool {
	if slices.Contains(c.System, dir) { // a scan skips the home directory if it is inside
		return false
	}
	return dir == "/" || c.home != "" && filename.Within(filepath.Join(c.home, ".local"), dir)
}

func (c *choice) include(path string) error {
	real := c.trace(path)
	switch {
	case isVolatile(realPath(path)):
		return fmt.Errorf("-image-in %s: tasks have their own /dev, /proc and /sys; hint: copy it somewhere else first", path)
	case real == "":
		return fmt.Errorf("-image-in %s: no such file or directory", path)
	case c.isTooWide(real):
		return fmt.Errorf("-image-in %s: refusing to upload all of your home directory or ~/.local; hint: list only the directories that your programs need", path)
	case c.isOfAgent(real):
		return fmt.Errorf("-image-in %s: refusing to upload an agent's directory, which contains its keys", path)
	}

	c.asked[real] = true
	if isDir(real) {
		c.roots[real] = allFiles
		c.examinePrograms(filepath.Join(real, "bin"))
	} else {
		c.singles[real] = true
	}
	return nil
}

// exclude leaves out a path and everything below it, except for the paths in Wish.Include. If path
// is a link, its target is excluded too.
func (c *choice) exclude(path string) {
	asNamed := filepath.Join(realPath(filepath.Dir(path)), filepath.Base(path))

	for _, excluded := range []string{asNamed, realPath(path)} {
		if !filepath.IsAbs(excluded) {
			continue
		}

		isLeftOut := func(p string) bool { return filename.Within(p, excluded) && !c.asked[p] }
		maps.DeleteFunc(c.roots, func(p string, _ reach) bool { return isLeftOut(p) })
		maps.DeleteFunc(c.singles, func(p string, _ bool) bool { return isLeftOut(p) })
		c.skipped[excluded] = true
	}
}

// reachAbove returns the reach with which path is covered by the scan of a root above it, or 0 if
// no scan covers it.
func (c *choice) reachAbove(path string) reach {
	for at := path; at != "/" && !c.skipped[at]; at = filepath.Dir(at) {
		r := c.roots[filepath.Dir(at)]
		if r > programFiles {
			return r
		}

		// The lower reaches include only files directly in the root.
		takesName := r == programFiles || r == sharedLibraries && isSharedLibrary(path)
		if !takesName || at != path {
			continue
		}
		if !isDir(path) {
			return r
		}
	}
	return 0
}

// outerRoots returns the roots that aren't covered by the scan of another root.
func (c *choice) outerRoots() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.roots)), func(dir string) bool { return c.reachAbove(dir) != 0 })
}

// maxLinks is how many symbolic links a path may have, as in Linux.
const maxLinks = 40

// trace resolves the symbolic links in path, and adds each link that it passes through to the
// snapshot. It returns "" if the path is relative, doesn't exist, or leads to /proc, /sys or /dev.
func (c *choice) trace(path string) string {
	if !filepath.IsAbs(path) {
		return ""
	}

	var links []string
	at, rest := "/", strings.Split(path, "/")
	for len(rest) > 0 && len(links) <= maxLinks {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]

		target, err := os.Readlink(next)
		if err != nil {
			at = next
			continue
		}

		links = append(links, next)
		rest = append(strings.Split(target, "/"), rest...)
		if filepath.IsAbs(target) {
			at = "/"
		}
	}

	hasTooManyLinks := len(rest) > 0
	if hasTooManyLinks || isVolatile(at) {
		return ""
	}
	if _, err := os.Lstat(at); err != nil {
		return ""
	}

	for _, link := range links {
		c.singles[link] = true
	}
	return at
}

// isVolatile reports whether path is in /proc, /sys or /dev, which the worker's sandbox provides.
func isVolatile(path string) bool {
	return filename.Within(path, "/proc") || filename.Within(path, "/sys") || filename.Within(path, "/dev")
}

// realPath returns a path without symbolic links, or "" if it does not exist.
func realPath(path string) string {
	if !filepath.IsAbs(path) {
		return ""
	}
	real, _ := filepath.EvalSymlinks(path)
	return real
}

func isDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}

func exists(elements ...string) bool {
	_, err := os.Stat(filepath.Join(elements...))
	return err == nil
}
