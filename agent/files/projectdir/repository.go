package projectdir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
)

// Each .git travels as a directory that needs no other. So a linked worktree and a submodule, whose .git is only a
// pointer here, are repositories on the worker too.

// maxObjectBytes bounds the objects of all repositories of a project. Only tests change it.
var maxObjectBytes int64 = 100 << 20

// maxObjects bounds their number.
const maxObjects = project.MaxFiles / 2

// These entries of a repository stay here. They belong to other work trees, may have addresses with credentials, or repeat
// the large files of the work tree.
var localEntries = []string{"worktrees", "modules", "lfs", "logs", "FETCH_HEAD", "gitdir", "commondir", "remotes", "branches"}

// A linked worktree has these entries of its own, and takes none of them from the main one.
var sharedEntries = []string{"config", "hooks", "info", "objects", "packed-refs", "refs", "reftable", "shallow"}

// repositoryDirTime is the time of all directories in a repository. Each git status changes the real one, and a part would travel again.
var repositoryDirTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// repositoryReader lists one repository.
type repositoryReader struct {
	entries []entry

	objects    project.Size
	maxObjects int64 // bytes
}

// addRepository adds the .git with a name. One that leads nowhere stays here.
func (s *scanner) addRepository(name string) error {
	sources := sourcesOf(s.pathOf(name))
	if sources == nil {
		return nil
	}

	r := &repositoryReader{maxObjects: maxObjectBytes - s.objects.Bytes, objects: project.Size{Files: s.objects.Files}}
	if err := r.read(name, sources); err != nil {
		s.Note(fmt.Sprintf("%s stays here, so tasks cannot ask git: %v", name, err))
		return nil
	}

	r.addIgnoreRules(name, readSmall(omit.GlobalIgnoreFile(s.pathOf(path.Dir(name)))), sources)

	if readSmall(filepath.Join(sources["objects"], "info", "alternates")) != "" {
		s.Note(name + " borrows objects from another repository, and these stay here; git repack -a copies them")
	}
	if r.isTooLarge() {
		r.dropObjects(name)
		s.withoutObjects = cmp.Or(s.withoutObjects, name)
	} else {
		s.objects.Bytes += r.objects.Bytes
		s.objects.Files = r.objects.Files
	}

	for _, e := range r.entries {
		s.RepositoryBytes += e.stamp.Size
	}
	if s.tally.fits(s.tally.total) {
		s.entries = append(s.entries, r.entries...)
	}
	return nil
}

func (s *scanner) reportRepositories() {
	if s.withoutObjects == "" {
		return
	}

	from := strings.Repeat("../", countElements(s.Project.Start))
	s.Note(fmt.Sprintf("the objects of git exceed %s or %s files, and stay here; ignore rules and git ls-files work; for the history, add -in %s",
		humanize.IBytes(uint64(maxObjectBytes)), humanize.Comma(maxObjects), from+s.withoutObjects))
}

func countElements(name string) int {
	if name == "" {
		return 0
	}
	return strings.Count(name, "/") + 1
}

// sourcesOf returns the path of each entry at the top of a repository, or nil if dotGit is none.
func sourcesOf(dotGit string) map[string]string {
	own := dotGit
	if target, isPointer := strings.CutPrefix(readSmall(dotGit), "gitdir: "); isPointer {
		own = resolve(filepath.Dir(dotGit), target)
	}

	entries, err := os.ReadDir(own)
	if err != nil {
		return nil
	}

	sources := map[string]string{}
	for _, e := range entries {
		if !slices.Contains(localEntries, e.Name()) {
			sources[e.Name()] = filepath.Join(own, e.Name())
		}
	}

	if common := readSmall(filepath.Join(own, "commondir")); common != "" {
		for _, name := range sharedEntries {
			sources[name] = filepath.Join(resolve(own, common), name)
		}
	}
	return sources
}

// readSmall returns the text of a small regular file, or "".
func readSmall(file string) string {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || info.Size() > 1<<20 {
		return ""
	}

	text, _ := os.ReadFile(file)
	return strings.TrimSpace(string(text))
}

func resolve(dir, target string) string {
	if filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(dir, target)
}

func (r *repositoryReader) read(name string, sources map[string]string) error {
	r.addDir(name)
	for _, top := range slices.Sorted(maps.Keys(sources)) {
		info, err := os.Stat(sources[top]) // tools link whole directories of a repository
		if err != nil {
			continue
		}

		switch {
		case top == "config", top == "config.worktree":
			r.addConfig(path.Join(name, top), sources[top], info)
		case strings.Contains(top, "config"): // a copy, with the credentials
		default:
			if err := r.add(path.Join(name, top), sources[top], info, top == "objects"); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *repositoryReader) addDir(name string) {
	r.entries = append(r.entries, entry{name: name, mode: fs.ModeDir | 0o755, modTime: repositoryDirTime})
}

func (r *repositoryReader) addConfig(name, source string, info fs.FileInfo) {
	r.entries = append(r.entries, entry{name: name, mode: 0o644, modTime: info.ModTime(), content: []byte(configForWorkers(readSmall(source)))})
}

// addIgnoreRules puts the user's global rules before those of the repository, which take precedence.
func (r *repositoryReader) addIgnoreRules(name, global string, sources map[string]string) {
	if global == "" {
		return
	}

	rules := entry{name: path.Join(name, "info", "exclude"), mode: 0o644, modTime: repositoryDirTime}
	rules.content = []byte(global + "\n" + readSmall(filepath.Join(sources["info"], "exclude")) + "\n")

	r.entries = slices.DeleteFunc(r.entries, func(e entry) bool { return e.name == rules.name || e.name == path.Dir(rules.name) })
	r.addDir(path.Dir(rules.name))
	r.entries = append(r.entries, rules)
	slices.SortFunc(r.entries, func(a, b entry) int { return project.Compare(a.name, b.name) })
}

// add adds a file, or a directory with its files. Locks, links and sockets stay here.
func (r *repositoryReader) add(name, source string, info fs.FileInfo, isObject bool) error {
	if info.Mode().IsRegular() && !strings.HasSuffix(name, ".lock") {
		r.entries = append(r.entries, entry{name: name, source: source, mode: info.Mode().Perm(), modTime: info.ModTime(), stamp: changes.StampOf(info)})
		if isObject {
			r.objects.Add(false, info.Size())
		}
	}
	if !info.IsDir() {
		return nil
	}

	r.addDir(name)
	entries, err := os.ReadDir(source)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	for _, e := range entries {
		if isObject && r.isTooLarge() {
			break
		}
		if info, err := e.Info(); err == nil { // otherwise git has just removed it
			if err := r.add(path.Join(name, e.Name()), filepath.Join(source, e.Name()), info, isObject); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *repositoryReader) isTooLarge() bool {
	return r.objects.Bytes > r.maxObjects || r.objects.Files > maxObjects
}

// dropObjects leaves the directory of objects empty. Without it, git would not see a repository.
func (r *repositoryReader) dropObjects(name string) {
	r.entries = slices.DeleteFunc(r.entries, func(e entry) bool { return strings.HasPrefix(e.name, name+"/objects/") })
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
