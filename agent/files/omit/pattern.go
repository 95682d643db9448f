package omit

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// CheckPatterns returns an error for the first value of -exclude that is not a pattern.
func CheckPatterns(patterns []string) error {
	for _, x := range patterns {
		if _, err := path.Match(x, ""); err != nil || strings.Trim(x, "/") == "" {
			return fmt.Errorf("invalid -exclude %q: expected a pattern such as node_modules or *.o", phrase.Shorten(x, 80))
		}
	}
	return nil
}

// Dir is a directory that is uploaded, or in which an -in pattern selects files.
type Dir struct {
	Path string // on this host
	Name string // in the work directory; "." is the work directory itself
}

// pattern is a value of -exclude within one directory.
type pattern struct {
	text  string   // as it was typed
	paths []string // the equivalent patterns relative to the directory, from pathsIn
}

// matches reports whether the pattern matches the file at below, a path relative to the directory.
func (p *pattern) matches(below string) bool {
	return filetree.Excluded([]string{p.text}, below) || matchesAny(p.paths, below)
}

// Resolve converts values with the syntax of -exclude into patterns for tasks.Task.Discard that
// match the same files in dir.
func Resolve(dir Dir, values []string) (patterns []string) {
	for _, text := range values {
		if !isPath(text) {
			patterns = append(patterns, text)
		}
		for _, p := range pathsIn(dir, text) {
			patterns = append(patterns, "/"+p)
		}
	}
	return patterns
}

// matchesAny reports whether one of the patterns for paths matches a file or a directory above it.
func matchesAny(paths []string, name string) bool {
	return slices.ContainsFunc(paths, func(p string) bool { return filetree.Matches(p, name) })
}

// isPath reports whether a value of -exclude describes a path, and not a name at any depth.
func isPath(text string) bool { return strings.Contains(strings.TrimSuffix(text, "/"), "/") }

// pathsIn returns the patterns, relative to dir, that an -exclude value with a slash can mean. The
// value is normally relative to dir, but it may also start with dir's path, as in tar, or with
// dir's name, as in rsync.
func pathsIn(dir Dir, text string) (paths []string) {
	if !isPath(text) {
		return nil
	}

	text = withoutFinalAny(text)
	inside := path.Clean(strings.TrimLeft(text, "/"))
	if inside != "." {
		paths = append(paths, inside)
	}

	// If the directory app has a subdirectory app, the value app/data already means something
	// inside it, so it isn't also read as data.
	first, _, _ := strings.Cut(inside, "/")
	isTaken := filetree.IsPattern(first) || exists(filepath.Join(dir.Path, first))

	if rest, found := strings.CutPrefix(inside, dir.Name+"/"); found && !isTaken {
		paths = append(paths, rest)
	}
	if !isTaken || filepath.IsAbs(text) || strings.HasPrefix(text, "./") || first == ".." {
		paths = append(paths, belowDir(dir.Path, text)...)
	}

	slices.Sort(paths)
	return slices.Compact(paths)
}

// withoutFinalAny replaces a trailing /** with /*. As in git, dir/** matches the files in dir, but
// not dir itself.
func withoutFinalAny(text string) string {
	if stem, found := strings.CutSuffix(strings.TrimRight(text, "/"), "/**"); found {
		return stem + "/*"
	}
	return text
}

// belowDir returns the path of file relative to dir as a list of one, or nil if file isn't below
// dir.
func belowDir(dir, file string) []string {
	file, err := filepath.Abs(file)
	if err != nil {
		return nil
	}
	typed, err := filepath.Abs(dir)
	if err != nil {
		return nil
	}

	for _, top := range []string{typed, realPath(typed)} {
		if rest, err := filepath.Rel(top, file); err == nil && rest != "." && filepath.IsLocal(rest) {
			return []string{filepath.ToSlash(rest)}
		}
	}
	return nil
}

// deeperForm returns a pattern that matches an -exclude path at any depth, which is how tar and
// rsync would read it. It returns "" if the value isn't a path, or already says where it starts.
func deeperForm(text string) string {
	first, rest, _ := strings.Cut(text, "/")
	switch {
	case !isPath(text) || first == "" || first == "." || first == ".." || first == "**":
		return ""
	case first == "*":
		return "**/" + rest
	}
	return "**/" + text
}

// foreignSyntax returns advice if a value of -exclude uses syntax of another program, or "".
func foreignSyntax(text string) string {
	switch {
	case strings.HasPrefix(text, "!"):
		return "a leading ! doesn't negate a pattern; hint: to upload an excluded file, give it its own -in"
	case strings.HasPrefix(text, "- ") || strings.HasPrefix(text, "+ "):
		return "rsync's filter rules aren't supported; hint: give only the pattern"
	case strings.HasPrefix(text, "~/"):
		return "your shell didn't expand ~; hint: use $HOME instead"
	case strings.ContainsAny(text, ",| \n"):
		return "it looks like a list; hint: use one -exclude for each pattern"
	case strings.HasPrefix(text, "^") || strings.HasSuffix(text, "$"):
		return "regular expressions aren't supported; hint: use a pattern such as *.o"
	case strings.Contains(text, `\`):
		return "a backslash escapes the next character; hint: separate directories with /"
	}
	return ""
}

// foreignClass returns advice if an -exclude value has a character class that works differently in
// a shell, or "".
func foreignClass(text string) string {
	switch {
	case strings.Contains(text, "[[:"):
		return "classes such as [[:digit:]] aren't supported; hint: use a range such as [0-9]"
	case strings.Contains(strings.ReplaceAll(text, `\[`, ""), "[!"):
		return "[! matches a literal ! and doesn't negate; hint: use [^ instead"
	}
	return ""
}

// exists reports whether there is a file, a directory or a link at a path.
func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}

// realPath returns the absolute path of a file without symbolic links. After an error it returns file.
func realPath(file string) string {
	resolved, err := filepath.EvalSymlinks(file)
	if err != nil {
		return file
	}
	if filepath.IsAbs(resolved) {
		return resolved
	}

	// The path of the current directory may have links, and resolved may begin with "..".
	here, err := os.Getwd()
	if err != nil {
		return file
	}
	return filepath.Join(realPath(here), resolved)
}

// PatternQuoter escapes a string so that, as a pattern, it matches only itself.
var PatternQuoter = strings.NewReplacer(`*`, `\*`, `?`, `\?`, `[`, `\[`, `\`, `\\`)
