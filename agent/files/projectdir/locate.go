package projectdir

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Locate returns the project for a task that starts in the directory start. top is the project's
// root, which must be start or a directory above it, and defaults to start. Locate refuses the root
// directory and the home directory.
func Locate(start, top string) (*tasks.Project, error) {
	realStart, err := filetree.RealPath(start)
	if err != nil {
		return nil, err
	}
	realTop, err := filetree.RealPath(cmp.Or(top, start))
	if err != nil {
		return nil, err
	}

	p := &tasks.Project{Path: filepath.ToSlash(realTop)}
	below, isInside := NameOf(p, realStart)
	if !isInside {
		return nil, fmt.Errorf("%s doesn't contain %s; hint: choose a parent of that directory", realTop, realStart)
	}
	if err := checkNotHome(realTop); err != nil {
		return nil, err
	}

	if below != "." {
		p.Start = below
	}
	p.Alias = aliasOf(realTop, start)
	return p, nil
}

// checkNotHome rejects the root and the home directory.
func checkNotHome(top string) error {
	const remedy = "change to your project's directory, or upload individual files with -in"
	if top == filepath.Dir(top) {
		return fmt.Errorf("refusing to upload the root directory; hint: %s", remedy)
	}

	home, err := os.UserHomeDir()
	if err != nil {
		return nil
	}
	if isSameDir(home, top) || isSameDir(filepath.Dir(home), top) && isParentOfHomes(top) {
		return fmt.Errorf("refusing to upload your home directory; note: %s contains your keys and settings; hint: %s", top, remedy)
	}
	return nil
}

// isParentOfHomes reports whether dir is named like /home or /Users, as opposed to a project in
// which a script has put its HOME.
func isParentOfHomes(dir string) bool {
	return filepath.Base(dir) == "home" || filepath.Base(dir) == "Users"
}

func isSameDir(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// aliasOf returns the path through which the user reached top, if that path contains symbolic
// links. Otherwise it returns "".
func aliasOf(top, start string) string {
	dir, _ := filepath.Abs(start) // Abs uses $PWD, which preserves links
	for ; dir != top && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if isSameDir(dir, top) {
			return filepath.ToSlash(dir)
		}
	}
	return ""
}

// NameOf converts a path on this host to a slash-separated name relative to the project's root, and
// reports whether the path is inside the project. The file need not exist.
func NameOf(p *tasks.Project, file string) (name string, isInside bool) {
	if !filepath.IsAbs(file) {
		here, err := filetree.RealPath(".")
		if err != nil {
			return "", false
		}
		file = filepath.Join(here, file)
	}

	for _, top := range p.Paths() {
		if below, err := filepath.Rel(filepath.FromSlash(top), file); err == nil && filepath.IsLocal(below) {
			return filepath.ToSlash(below), true
		}
	}
	return "", false
}

// IsPlaceOf reports whether a directory is the top of a project, or the one in which its tasks start.
func IsPlaceOf(p *tasks.Project, dir string) bool {
	return isSameDir(dir, p.Path) || isSameDir(dir, filepath.Join(p.Path, p.Start))
}

// ProgramsIn returns the directories of a PATH that are in a project, such as that of an activated virtual environment.
func ProgramsIn(p *tasks.Project, searchPath string) (dirs []string) {
	for _, dir := range filepath.SplitList(searchPath) {
		if name, isInside := NameOf(p, dir); isInside && dir != "" {
			dirs = append(dirs, name)
		}
	}
	return dirs
}

// IsReserved reports whether a directory at the top of a project belongs to scagent. Such a
// directory is never uploaded, and tasks can't write results into it.
func IsReserved(name string) bool {
	return strings.HasPrefix(strings.ToLower(name), filetree.TemporaryPrefix)
}

// OwnCacheName is the name of the cache directory that CacheDir places inside a project.
const OwnCacheName = filetree.TemporaryPrefix + "cache"

// CacheDir returns the directory in which scagent keeps data about this user's projects. If the
// user has no usable cache directory, it is inside the project at top.
func CacheDir(top string) string {
	if caches, err := os.UserCacheDir(); err == nil {
		dir := filepath.Join(caches, "scagent", "projects")
		if err := os.MkdirAll(dir, 0o700); err == nil {
			return dir
		}
	}
	return filepath.Join(top, OwnCacheName)
}

// RecordDir returns the subdirectory of CacheDir for the project at top. It may not exist yet.
func RecordDir(top string) string {
	sum := sha256.Sum256([]byte(filepath.ToSlash(top)))
	return filepath.Join(CacheDir(top), hex.EncodeToString(sum[:12]))
}
