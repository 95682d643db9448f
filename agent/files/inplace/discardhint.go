package inplace

import (
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

const (
	// fewPatterns is the number of patterns up to which the hint doesn't look for broader ones.
	fewPatterns = 3
	// manyPatterns is the number of patterns above which a short hint matters more than a precise one.
	manyPatterns = 12
)

// discardFlags returns -discard flags that cover all the conflicting files of a task, or "" if they
// must not be discarded. entries lists everything that the task changed.
func discardFlags(conflicting []string, entries []Entry) string {
	isInRepository := func(name string) bool { return project.RepositoryOf(name) != "" }
	if len(conflicting) == 0 || slices.ContainsFunc(conflicting, isInRepository) { // discarding a ref would drop commits
		return ""
	}

	names := slices.Sorted(slices.Values(conflicting))
	var wanted []string
	for _, e := range entries {
		if _, isConflicting := slices.BinarySearch(names, e.Name); !isConflicting && !e.Mode.IsDir() {
			wanted = append(wanted, e.Name)
		}
	}

	var flags []string
	for _, pattern := range discardPatterns(mergeHiddenDirs(names), wanted) {
		if !strings.Contains(pattern, "/") { // a bare name would match at any depth
			pattern = "/" + pattern
		}
		flags = append(flags, "-discard "+tasks.QuoteWord(pattern))
	}
	return strings.Join(flags, " ")
}

// mergeHiddenDirs replaces several files in one hidden directory, which is usually a tool's cache,
// with that directory.
func mergeHiddenDirs(names []string) (merged []string) {
	for _, group := range groupBy(names, path.Dir) {
		dir := path.Dir(group[0])
		if len(group) > 1 && dir != "." && strings.Contains("/"+dir, "/.") {
			group = []string{dir}
		}
		merged = append(merged, group...)
	}
	return merged
}

// discardPatterns returns patterns that match all names. It broadens them step by step until there
// are only a few, and avoids matching the wanted files unless the list would get too long to read.
func discardPatterns(names, wanted []string) []string {
	itself := func(name string) string { return name }
	dirAndExt := func(name string) string { return path.Dir(name) + "/" + path.Ext(name) }

	var best []string
	for _, key := range []func(string) string{itself, dirAndExt, path.Base, path.Ext, path.Dir} {
		patterns := patternsByGroup(groupBy(names, key), wanted)
		if len(patterns) <= fewPatterns {
			return patterns
		}
		if best == nil || len(patterns) < len(best) {
			best = patterns
		}
	}

	if len(best) > manyPatterns {
		return patternsByGroup(groupBy(names, path.Ext), nil)
	}
	return best
}

// patternsByGroup returns one pattern for each group of file names. A group whose pattern would
// match a wanted file, or everything in the project, gets one pattern for each file instead.
func patternsByGroup(groups [][]string, wanted []string) (patterns []string) {
	for _, group := range groups {
		if len(group) > 1 {
			pattern := commonPattern(group)
			matchesAll := pattern == "*" || pattern == "**/*"
			matches := func(name string) bool { return filetree.Matches(pattern, name) }
			if !matchesAll && !slices.ContainsFunc(wanted, matches) {
				patterns = append(patterns, pattern)
				continue
			}
		}

		for _, name := range group {
			patterns = append(patterns, escapePattern(name))
		}
	}
	return patterns
}

// commonPattern returns a pattern that keeps what the names have in common. For example, it returns
// out/**/cov-*.json for out/a/cov-1.json and out/b/cov-2.json.
func commonPattern(names []string) string {
	firstDir, firstBase := path.Split(names[0])
	dir, prefix, ext := firstDir, firstBase, path.Ext(firstBase)
	sameDir, sameBase := true, true

	for _, name := range names[1:] {
		otherDir, base := path.Split(name)
		sameDir = sameDir && otherDir == firstDir
		sameBase = sameBase && base == firstBase
		dir = commonPrefix(dir, otherDir)
		prefix = commonPrefix(prefix, base)
		if path.Ext(base) != ext {
			ext = ""
		}
	}

	pattern := escapePattern(dir[:strings.LastIndex(dir, "/")+1])
	if !sameDir {
		pattern += "**/"
	}
	if sameBase {
		return pattern + escapePattern(firstBase)
	}

	for _, name := range names { // the prefix must not reach into the extension
		prefix = commonPrefix(prefix, strings.TrimSuffix(path.Base(name), ext))
	}
	return pattern + escapePattern(prefix) + "*" + escapePattern(ext)
}

// commonPrefix returns the longest prefix of both strings that doesn't split a character.
func commonPrefix(a, b string) string {
	for !strings.HasPrefix(b, a) {
		_, size := utf8.DecodeLastRuneInString(a)
		a = a[:len(a)-size]
	}
	return a
}

// groupBy splits names into groups with the same key, in the order of their first names.
func groupBy(names []string, key func(string) string) (groups [][]string) {
	index := map[string]int{}
	for _, name := range names {
		i, exists := index[key(name)]
		if !exists {
			i = len(groups)
			index[key(name)] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], name)
	}
	return groups
}

// escapePattern returns a pattern that matches only the given text. It also escapes {}, which
// -discard rejects because it looks like a replacement string.
func escapePattern(text string) string {
	return strings.ReplaceAll(omit.PatternQuoter.Replace(text), "{}", `{\}`)
}
