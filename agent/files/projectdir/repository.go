package projectdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir/internal/gitcopy"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
)

// maxObjects limits the combined size of the full git histories in a project, and the size of each
// shallow copy. Only tests change it.
var maxObjects = project.Size{Bytes: 100 << 20, Files: project.MaxFiles / 2}

// repositoryDirTime is the fixed modification time of all directories in an uploaded repository.
// Every git status changes the real times, which would cause the part to be uploaded again.
var repositoryDirTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// addRepository adds a copy of the .git called name to the listing. It skips a .git that doesn't
// lead to a repository.
func (s *scanner) addRepository(name string) {
	if !s.tally.fits(s.tally.total) {
		return
	}

	options := gitcopy.Options{Limit: maxObjects, Used: s.objects, PackDir: filepath.Join(CacheDir(s.top), "packs")}
	c, err := gitcopy.Make(s.pathOf(name), options)
	if errors.Is(err, gitcopy.ErrNoRepository) {
		return
	}
	if err != nil {
		s.warn(fmt.Sprintf("%s isn't uploaded, so git won't work in tasks: %v", name, err))
		return
	}

	if c.Lack == "" {
		s.objects.Bytes += c.Objects.Bytes
		s.objects.Files += c.Objects.Files
	} else {
		s.lacks = append(s.lacks, name+" "+c.Lack+s.adviceOnHistory(name, c))
	}
	if c.IsRebuilt && !slices.Contains(s.Project.OwnRepositories, name) {
		s.Project.RebuiltRepositories = append(s.Project.RebuiltRepositories, name)
	}

	s.entries = append(s.entries, entryOf(name, gitcopy.File{IsDir: true}))
	for _, f := range c.Files {
		e := entryOf(name, f)
		s.entries = append(s.entries, e)
		s.RepositoryBytes += e.stamp.Size + int64(len(e.content))
	}
}

func entryOf(repository string, f gitcopy.File) entry {
	e := entry{name: path.Join(repository, f.Name), mode: 0o644, modTime: repositoryDirTime, source: f.Source, content: f.Contents}
	if f.Info != nil {
		e.modTime = f.Info.ModTime()
	}

	switch {
	case f.IsDir:
		e.mode = fs.ModeDir | 0o755
	case f.Source != "":
		e.mode = f.Info.Mode().Perm()
		e.stamp = changes.StampOf(f.Info)
	}
	return e
}

func (s *scanner) adviceOnHistory(name string, c *gitcopy.Copy) string {
	const effect = "; note: git log and git describe may give different results"
	if !c.IsSelfContained {
		return effect
	}
	return effect + "; hint: to upload the full history, add -in " + strings.Repeat("../", countElements(s.Project.Start)) + name
}

func (s *scanner) reportRepositories() {
	switch len(s.lacks) {
	case 0:
	case 1:
		s.warn(s.lacks[0])
	default:
		s.warn(fmt.Sprintf("%d repositories are uploaded without their full history; note: %s", len(s.lacks), s.lacks[0]))
	}
}

func countElements(name string) int {
	if name == "" {
		return 0
	}
	return strings.Count(name, "/") + 1
}

// findOwnRepositories sets tasks.Project.OwnRepositories, the repositories that tasks may not
// change. They are listed whether or not they are uploaded.
func (s *scanner) findOwnRepositories() {
	s.Project.OwnRepositories = nil
	s.Project.RebuiltRepositories = nil

	s.addOwnRepository(".")
	for dir := path.Clean(s.Project.Start); dir != "."; dir = path.Dir(dir) {
		if _, err := os.Lstat(s.pathOf(dir + "/.git")); err == nil {
			s.addOwnRepository(dir)
		}
	}
}

func (s *scanner) addOwnRepository(workTree string) {
	name := path.Join(workTree, ".git")
	if slices.Contains(s.Project.OwnRepositories, name) {
		return
	}
	s.Project.OwnRepositories = append(s.Project.OwnRepositories, name)

	// Without a .git, as in an unpacked archive, .gitmodules is meaningless.
	if _, err := os.Lstat(s.pathOf(name)); err != nil {
		return
	}
	for _, below := range gitcopy.Submodules(s.pathOf(workTree)) {
		s.addOwnRepository(path.Join(workTree, below))
	}
}

// RepositoryAbove returns the git work tree that contains the project at top and could be used as
// the project instead. It returns "" if there is none, or if the project has its own repository.
func RepositoryAbove(top string) string {
	if _, err := os.Lstat(filepath.Join(top, ".git")); err == nil {
		return ""
	}
	return DirAboveWith(top, ".git")
}

// DirAboveWith returns the nearest directory above top that contains an entry called name, or "".
// It stops before the home directory and the root, which can't be projects.
func DirAboveWith(top, name string) string {
	for dir := filepath.Dir(filepath.FromSlash(top)); checkNotHome(dir) == nil; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return dir
		}
	}
	return ""
}
