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

// maxObjects bounds the whole histories of all repositories of a project, and each shallow one. Only tests change it.
var maxObjects = project.Size{Bytes: 100 << 20, Files: project.MaxFiles / 2}

// repositoryDirTime is the time of all directories in a repository. Each git status changes the real one, and a part would travel again.
var repositoryDirTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// addRepository adds the .git with a name. One that leads nowhere stays here.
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

// findOwnRepositories sets tasks.Project.OwnRepositories. They count whether they travel or not.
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

	// The .gitmodules of an unpacked archive means nothing.
	if _, err := os.Lstat(s.pathOf(name)); err != nil {
		return
	}
	for _, below := range gitcopy.Submodules(s.pathOf(workTree)) {
		s.addOwnRepository(path.Join(workTree, below))
	}
}

// RepositoryAbove returns the work tree that contains a project without a repository of its own, or "". It could be a project too.
func RepositoryAbove(top string) string {
	if _, err := os.Lstat(filepath.Join(top, ".git")); err == nil {
		return ""
	}
	return DirAboveWith(top, ".git")
}

// DirAboveWith returns the nearest directory above a project that has an entry, and that could be a project. Otherwise it returns "".
func DirAboveWith(top, name string) string {
	for dir := filepath.Dir(filepath.FromSlash(top)); checkNotHome(dir) == nil; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return dir
		}
	}
	return ""
}
