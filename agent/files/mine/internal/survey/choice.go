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

// SystemDirs have the programs of a Linux system, and what these read.
var SystemDirs = []string{
	"/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32", "/usr", "/etc", "/opt", "/nix/store", "/gnu/store",
	"/var/cache/fontconfig", "/var/lib/ghostscript", "/var/lib/texmf",
}

// Wish says whose programs are wanted. Its paths are absolute.
type Wish struct {
	Env      map[string]string // of the user
	System   []string          // usually SystemDirs
	Programs []string          // that a task names by their paths

	Include, Exclude []string
	Project          string   // travels by itself; may be empty
	WorkDir          string   // of the user
	Private          []string // further files that must stay
}

// reach says which files below a directory are taken. A higher one replaces a lower one.
type reach int

const (
	sharedLibraries reach = iota + 1 // those in the directory itself
	programFiles                     // the files in the directory itself that are programs, or that every user may read
	publicFiles                      // those that every user may read
	allFiles                         // but see withhold
)

// choice has the paths that a snapshot takes. None has a symbolic link before its last element.
type choice struct {
	*Wish
	home, project, workDir string
	system                 []string // those of Wish.System that exist

	roots   map[string]reach
	singles map[string]bool // files and symbolic links, and directories without their entries
	skipped map[string]bool // by the roots above them; a root below one counts
	asked   map[string]bool // Wish.Include

	examined  map[string]bool // directories of programs
	libraries map[string]bool // installations in which interpreters look for modules
	managed   map[string]bool // installations that have other ones, such as ~/.pyenv
}

// addEmptyDirs lists the directories in which a worker makes the project and the links to its caches. If the worker made these
// directories too, no lookup in them would reach the snapshot, and nobody would learn what a task has missed.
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
	if slices.Contains(c.System, dir) { // a scan skips a home in it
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

// exclude leaves out a path, apart from the paths of Wish.Include in it. A link stands for its target too.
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

// reachAbove returns the reach with which the scan of a root above a path arrives there, or 0.
func (c *choice) reachAbove(path string) reach {
	for at := path; at != "/" && !c.skipped[at]; at = filepath.Dir(at) {
		r := c.roots[filepath.Dir(at)]
		if r > programFiles {
			return r
		}

		// A lower reach takes only files in the root itself.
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

// outerRoots returns the roots that no scan of another one reaches.
func (c *choice) outerRoots() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.roots)), func(dir string) bool { return c.reachAbove(dir) != 0 })
}

// maxLinks is how many symbolic links a path may have, as in Linux.
const maxLinks = 40

// trace returns an existing path without symbolic links, or "". It takes the links on the way.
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

// isVolatile reports whether the sandbox of a worker supplies a path.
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
