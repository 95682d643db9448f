package outside

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// maxLinks is the most symbolic links that are followed for one path, so that a loop ends.
const maxLinks = 40

const separator = string(filepath.Separator)

// targets returns the real paths that file can refer to. There can be two, because ".." after a
// symbolic link leads elsewhere if the path is cleaned first.
func (p *Paths) targets(file string) []string {
	targets := []string{p.target(file)}
	if clean := filepath.Clean(file); clean != file {
		targets = append(targets, p.target(clean))
	}
	return targets
}

func (p *Paths) target(file string) string { return resolve(join(p.here, file)) }

// join interprets file as a path relative to dir, and returns an absolute file unchanged. Unlike
// filepath.Join, it doesn't clean away "..".
func join(dir, file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	if strings.HasPrefix(filepath.FromSlash(file), separator) { // on Windows, it lacks only the drive
		return filepath.VolumeName(dir) + file
	}
	return dir + separator + file
}

// resolve follows the symbolic links in a path, like filepath.EvalSymlinks, but the file need not
// exist. It also follows a link to a missing file, as a write would.
func resolve(file string) string { return new(resolver).resolve(file) }

// resolver counts the links followed while resolving one path.
type resolver struct{ links int }

func (r *resolver) resolve(file string) string {
	if resolved, err := filepath.EvalSymlinks(file); err == nil {
		return resolved
	}

	dir, name := filepath.Split(strings.TrimRight(filepath.FromSlash(file), separator))
	if dir == "" || name == "" {
		return filepath.Clean(file)
	}
	dir = r.resolve(dir)
	file = filepath.Join(dir, name)

	target, err := os.Readlink(file)
	if err != nil || r.links == maxLinks {
		return file
	}
	r.links++
	return r.resolve(join(dir, target))
}

// AddLinks adds the symbolic links anywhere below dir. It leaves out entries for which skips
// returns true. skips is called with the entry's slash-separated path relative to dir.
func (p *Paths) AddLinks(dir string, skips func(below string) bool) {
	visited := map[string]bool{}

	var visit func(sub string)
	visit = func(sub string) {
		target := p.target(filepath.Join(dir, sub))
		if visited[target] {
			return
		}
		visited[target] = true

		entries, _ := os.ReadDir(target) // fails if target isn't a directory
		for _, entry := range entries {
			below := path.Join(sub, entry.Name())
			if entry.Type().IsRegular() || skips(below) {
				continue
			}
			if entry.IsDir() || p.addLink(filepath.Join(dir, below)) {
				visit(below)
			}
		}
	}
	visit(".")
}

// addLink adds a link, and reports whether its target is inside the current directory.
func (p *Paths) addLink(link string) (staysInside bool) {
	p.Add(link)
	return p.isInside(p.target(link))
}

// AddResult adds a path to which a result will be written. If it is a directory, AddResult also
// adds the links in it that lead to other directories.
func (p *Paths) AddResult(file string) {
	p.Add(file)
	if isDir(file) {
		p.AddLinks(file, func(below string) bool { return !isDir(filepath.Join(file, below)) })
	}
}

// AddResults adds the symbolic links in dir through which a result that matches pattern could be
// written outside.
func (p *Paths) AddResults(dir, pattern string) {
	followed := map[string]bool{} // by target

	glob := filetree.Glob{
		Stat: func(name string) (fs.FileInfo, error) {
			file := filepath.Join(dir, name)
			st, err := os.Lstat(file)
			if err != nil || st.Mode()&fs.ModeSymlink == 0 {
				return st, err
			}
			if !isDir(file) {
				return st, nil
			}

			staysInside := p.addLink(file)
			target := p.target(file)
			if !staysInside || followed[target] {
				return nil, fs.ErrNotExist
			}
			followed[target] = strings.Contains(pattern, "**") // other patterns cannot loop
			return os.Stat(file)
		},
		List: func(sub string) ([]fs.DirEntry, error) { return os.ReadDir(filepath.Join(dir, sub)) },
		Found: func(name string, mode fs.FileMode) error {
			if !mode.IsRegular() {
				p.AddResult(filepath.Join(dir, name))
			}
			return nil
		},
	}
	glob.Match(pattern) // an invalid pattern matches nothing
}

func isDir(file string) bool {
	st, err := os.Stat(file)
	return err == nil && st.IsDir()
}
