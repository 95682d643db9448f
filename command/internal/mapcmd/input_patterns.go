package mapcmd

import (
	"path/filepath"
	"slices"
	"strings"
)

// expandPatterns expands the globs after :::, because Windows shells leave that to each program.
// line is the result of unexpandedLine. If the job uploads no files, a glob is assumed to be meant
// for the worker, and is left alone. Inputs from a file or standard input are never expanded.
func (o *mapOptions) expandPatterns(line string) {
	if line == "" || len(o.Flags.Given("project", "project-root", "in", "stdin")) == 0 {
		return
	}

	for i, s := range o.sources {
		var values []string
		for _, value := range s.values {
			values = append(values, expandPattern(value, line)...)
		}
		o.sources[i].values = values
	}
}

// expandPattern returns the paths that value matches, with forward slashes. As in sh, value is
// returned unchanged if it was quoted or matches nothing.
func expandPattern(value, line string) []string {
	needsQuotes := strings.Contains(value, " ") // PowerShell adds them by itself
	isQuoted := !needsQuotes && strings.Contains(line, `"`+value+`"`)
	if isQuoted || !strings.ContainsAny(value, "*?") {
		return []string{value}
	}

	matches, _ := filepath.Glob(strings.ReplaceAll(value, "[", "[[]")) // brackets are plain text on Windows, so the pattern is valid
	matches = slices.DeleteFunc(matches, func(match string) bool { return isHiddenFrom(filepath.Clean(value), match) })
	if len(matches) == 0 {
		return []string{value}
	}

	for i, match := range matches {
		matches[i] = filepath.ToSlash(match)
	}
	return matches
}

// isHiddenFrom reports whether a wildcard in pattern matched the leading dot of a name in match,
// which sh wouldn't allow.
func isHiddenFrom(pattern, match string) bool {
	if filepath.Dir(match) == match {
		return false
	}

	hasDot := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	return hasDot(match) && !hasDot(pattern) || isHiddenFrom(filepath.Dir(pattern), filepath.Dir(match))
}
