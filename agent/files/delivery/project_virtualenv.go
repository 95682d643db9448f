package delivery

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// keepWorkingVirtualenvs drops all of a task's changes to a virtualenv that starts on this host, if
// it wouldn't start with them. That happens when a tool such as uv rebuilds the virtualenv on a
// Python that only the worker has. A task may still delete a virtualenv.
func (p *projectSite) keepWorkingVirtualenvs(s *stage) {
	changes := map[string]*arrival{}
	for _, f := range s.formers {
		if f.Removed {
			changes[f.Name] = nil
		}
	}
	for _, f := range s.files {
		if f.isWanted {
			changes[f.Name] = f
		}
	}

	before := projectFiles{top: p.top}
	after := projectFiles{top: p.top, changes: changes}
	for _, dir := range changedVirtualenvs(changes) {
		if !before.starts(dir) || after.settings(dir) == nil || after.starts(dir) {
			continue
		}

		dropChangesIn(s, dir)
		s.notes = append(s.notes, note.New(note.KeptVirtualenv, "kept your %.200q unchanged, because the task's version wouldn't start on this host; "+
			"hint: to give tasks a virtualenv of their own, add -exclude %[2]s -discard %[2]s", dir, tasks.QuoteWord(dir)))
	}
}

// changedVirtualenvs returns the virtualenvs whose interpreter or settings have changed. It leaves
// out one at the top of the project, which contains the task's results too.
func changedVirtualenvs(changes map[string]*arrival) []string {
	dirs := map[string]bool{}
	for name := range changes {
		if dir := project.VirtualenvOf(name); dir != "" && dir != "." {
			dirs[dir] = true
		}
	}
	return slices.Sorted(maps.Keys(dirs))
}

func dropChangesIn(s *stage, dir string) {
	isInside := func(name string) bool { return strings.HasPrefix(name+"/", dir+"/") }

	s.formers = slices.DeleteFunc(s.formers, func(f *filetree.Former) bool { return isInside(f.Name) })
	for _, f := range s.files {
		f.isWanted = f.isWanted && !isInside(f.Name)
	}
}

// projectFiles is the local project as it would be with some changes applied. Its methods only
// inspect files, because this host must not run a program that a task has returned.
type projectFiles struct {
	top     string
	changes map[string]*arrival // by name; nil stands for a removal
}

// starts reports whether the Python of the virtualenv in dir would start and find its packages.
func (p projectFiles) starts(dir string) bool {
	settings := p.settings(dir)
	if !p.hasBase(settings["home"]) {
		return false
	}

	program := p.resolve(path.Join(dir, "bin/python"))
	if program == "" {
		program = p.resolve(path.Join(dir, "Scripts/python.exe"))
	}
	if program == "" {
		return false
	}

	// The same path, such as /usr/bin/python3, may be another release on the worker.
	release := pythonRelease.FindAllString(filepath.Base(program), 1)
	expected := pythonRelease.FindAllString(settings["version"]+" "+settings["version_info"], 1)
	return release == nil || expected == nil || slices.Equal(release, expected)
}

// pythonRelease matches the 3.12 in python3.12 and in 3.12.4.
var pythonRelease = text.MustCompile(`3\.[0-9]+`)

// hasBase reports whether home, the directory of the Python on which a virtualenv is built, is
// there to stay. A Python in the cache of a worker on this host may be evicted at any time.
func (p projectFiles) hasBase(home string) bool {
	if !filepath.IsAbs(home) || slices.Contains(strings.Split(home, "/"), project.PythonCache) {
		return false
	}

	if name, isInside := p.nameOf(home); isInside && p.changes[name] != nil {
		return true
	}
	info, err := os.Stat(home)
	return err == nil && info.IsDir()
}

// settings returns the contents of the pyvenv.cfg in dir, or nil if there is none.
func (p projectFiles) settings(dir string) map[string]string {
	const maxBytes = 64 << 10

	file := p.resolve(path.Join(dir, project.VirtualenvSettings))
	if info, err := os.Stat(file); err != nil || info.Size() > maxBytes {
		return nil
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return nil
	}

	settings := map[string]string{}
	for line := range strings.Lines(string(content)) {
		key, value, _ := strings.Cut(line, "=")
		settings[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	return settings
}

// resolve follows the symbolic links at name. It returns the path of the local or staged regular
// file at their end, or "" if there is none.
func (p projectFiles) resolve(name string) string {
	const maxLinks = 40

	at := filepath.Join(p.top, name)
	for range maxLinks {
		file, target := p.lookUp(at)
		switch {
		case target == "":
			return file
		case filepath.IsAbs(target):
			at = target
		default:
			at = filepath.Join(realDir(at), target)
		}
	}
	return ""
}

// lookUp returns the file that has the contents of the absolute path at, or else its target if it
// is a symbolic link. Both are empty if it is neither a regular file nor a link.
func (p projectFiles) lookUp(at string) (file, target string) {
	name, isInside := p.nameOf(at)
	if f, isChanged := p.changes[name]; isInside && isChanged {
		if f == nil {
			return "", ""
		}
		return f.staged, filepath.FromSlash(f.Target)
	}

	if info, err := os.Lstat(at); err == nil && info.Mode().IsRegular() {
		return at, ""
	}
	target, _ = os.Readlink(at)
	return "", target
}

// nameOf returns the name in the project of an absolute path.
func (p projectFiles) nameOf(at string) (name string, isInside bool) {
	name, err := filepath.Rel(p.top, at)
	return filepath.ToSlash(name), err == nil && filepath.IsLocal(name)
}

// realDir returns the directory from which the relative target of a link is followed.
func realDir(link string) string {
	if dir, err := filepath.EvalSymlinks(filepath.Dir(link)); err == nil {
		return dir
	}
	return filepath.Dir(link)
}
