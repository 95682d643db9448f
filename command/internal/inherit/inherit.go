// Package inherit chooses which of the user's environment variables a project's tasks inherit.
//
// A task should get what a local command would, so every variable is sent unless there is a reason
// against it:
//
//   - It describes this host, the login, or a program that has started this one (host.go). The
//     worker has its own, so it stays behind silently.
//   - It may be a credential (credentials.go). Only its name is sent, so that the user can be told.
//
// A value that refers to the user's home, or to a tool that is installed there, is sent together with
// those paths, and the worker applies it only if it has them.
package inherit

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks/aspect/inherited"
)

// maxTotalBytes limits the values that each task carries. The largest are withheld beyond it.
const maxTotalBytes = 64 << 10

// Shell is the environment of a command that submits a project.
type Shell struct {
	env     map[string]string
	project []string // the project's paths
	own     []string // the directories that a worker may lack: the home, Homebrew and the activated environments
}

// NewShell examines the NAME=VALUE entries of os.Environ, for a project with the given paths.
func NewShell(entries, project []string) *Shell {
	s := &Shell{env: map[string]string{}, project: project}
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		s.env[name] = s.withoutPartsOfHost(name, value)
	}

	for _, name := range []string{"HOME", "USERPROFILE", "CONDA_PREFIX", "VIRTUAL_ENV", "HOMEBREW_PREFIX"} {
		dir := filepath.Clean(s.env[name])
		if !filepath.IsAbs(dir) || filepath.Dir(dir) == dir { // a system account has / as its home
			continue
		}

		s.own = append(s.own, dir)
		if resolved, err := filepath.EvalSymlinks(dir); err == nil && resolved != dir {
			s.own = append(s.own, resolved)
		}
	}
	return s
}

// Variables returns what tasks inherit. It omits the variables for which isGiven is true, because the
// job sets them itself.
func (s *Shell) Variables(isGiven func(name string) bool) inherited.Variables {
	v := inherited.Variables{Values: map[string]string{}, Paths: map[string][]string{}, Project: s.project}
	credentials := s.Credentials()

	total := 0
	for _, name := range s.candidatesBySize() {
		value := s.env[name]
		switch {
		case isGiven(name):
		case slices.Contains(credentials, name), len(value) > maxValueBytes, total+len(value) > maxTotalBytes, !utf8.ValidString(value):
			v.Withheld = append(v.Withheld, name)
		default:
			total += len(value)
			v.Values[name] = value
			if paths := append(s.ownPaths(value), s.ownTool(name)...); paths != nil {
				v.Paths[name] = paths
			}
		}
	}
	return v
}

// candidatesBySize returns the variables that don't describe this host, the shortest value first.
func (s *Shell) candidatesBySize() []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.env)), func(name string) bool {
		return !inherited.IsName(name) || s.describesHost(name)
	})
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(s.env[a]), len(s.env[b])) })
	return names
}

// ownPaths returns the paths in a value that lie in one of the user's own directories, but outside the project.
func (s *Shell) ownPaths(value string) (paths []string) {
	for {
		at, dir := inherited.FindPath(value, s.own)
		if at < 0 {
			return paths
		}

		path := pathAt(value[at:], len(dir))
		if !s.isInProject(path) {
			paths = append(paths, path)
		}
		value = value[at+len(path):]
	}
}

// tool matches the variables with which builds choose a program.
var tool = names(`CC CXX CPP FC F77 F9[05] GFORTRAN GXX GCC(_AR|_NM|_RANLIB)? LD AR AS NM RANLIB STRIP OBJCOPY OBJDUMP READELF LIBTOOL`,
	`INSTALL_NAME_TOOL .*_FOR_BUILD .*_(WRAPPER|LAUNCHER|LINKER)`)

// ownTool returns the program that a variable such as CC names, if the user's PATH finds it in one of
// the user's own directories.
func (s *Shell) ownTool(name string) []string {
	program, _, _ := strings.Cut(s.env[name], " ")
	if !tool.MatchString(name) || filepath.Base(program) != program {
		return nil
	}

	for _, dir := range filepath.SplitList(s.env["PATH"]) {
		if file := filepath.Join(dir, program); isFile(file) {
			if s.ownPaths(file) == nil {
				return nil
			}
			return []string{program}
		}
	}
	return nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// pathAt returns the path with which text begins, and which is at least minBytes long. A name may
// contain spaces, so it prefers the longest path that exists.
func pathAt(text string, minBytes int) string {
	var ends []int
	for end := minBytes; end <= len(text); end++ {
		if end == len(text) || strings.ContainsAny(text[end:end+1], inherited.Separators) {
			ends = append(ends, end)
		}
	}

	for _, end := range slices.Backward(ends) {
		if _, err := os.Lstat(text[:end]); err == nil {
			return text[:end]
		}
	}
	return text[:ends[0]]
}

func (s *Shell) isInProject(path string) bool {
	at, _ := inherited.FindPath(filepath.Clean(path), s.project)
	return at == 0
}
