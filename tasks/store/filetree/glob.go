package filetree

import (
	"io/fs"
	"path"
	"strings"
)

// Glob finds files that match patterns. Each element of a pattern matches as in path.Match, except
// that a hidden name matches only an element that also begins with a dot. The element ** stands for
// any number of directories. Glob descends into directories, but doesn't follow symbolic links to
// them.
//
// If a pattern matches nothing, its elements are also tried as literal names. That finds a file
// such as "Talk [1].mp4".
type Glob struct {
	Stat  func(name string) (fs.FileInfo, error)    // must not follow links; an error means that there is no such file
	List  func(dir string) ([]fs.DirEntry, error)   // after an error, the directory is treated as empty
	Found func(name string, mode fs.FileMode) error // gets each match; an error ends Match
}

// IsPattern reports whether a path, or one element of it, is a pattern.
func IsPattern(name string) bool { return strings.ContainsAny(name, `*?[\`) }

// Match calls Found with the files that match. A file can match several times.
func (g *Glob) Match(pattern string) error {
	elems := elementsOf(pattern)
	s := search{Glob: g}
	matchesItself := !strings.ContainsAny(pattern, `[\`)
	if err := s.match(".", elems); err != nil || s.hasFound || matchesItself {
		return err
	}

	s.triesNames = true
	return s.match(".", elems)
}

// search is one call of Match.
type search struct {
	*Glob
	triesNames bool
	hasFound   bool
}

func elementsOf(pattern string) []string { return strings.Split(path.Clean(pattern), "/") }

// spells reports whether the pattern element elem is literally name, either as it is or with its
// backslashes removed.
func spells(elem, name string) bool { return elem == name || strings.ReplaceAll(elem, `\`, "") == name }

// skipsHidden reports whether the pattern element elem must skip name, because name begins with a
// dot and elem doesn't.
func skipsHidden(elem, name string) bool {
	return strings.HasPrefix(name, ".") && !strings.HasPrefix(elem, ".")
}

// match matches the elements of a pattern against the files in dir.
func (g *search) match(dir string, elems []string) error {
	elem, rest := elems[0], elems[1:]
	switch {
	case elem == "**":
		return g.matchAny(dir, elems)
	case IsPattern(elem):
		return g.matchEntries(dir, elem, rest)
	}
	return g.matched(path.Join(dir, elem), rest)
}

// matchAny matches elems, which begin with **, against the files in dir and in all
// directories below it.
func (g *search) matchAny(dir string, elems []string) error {
	rest := elems[1:]
	switch {
	case len(rest) == 0 && dir == ".":
		return g.match(dir, []string{"*"})
	case len(rest) == 0:
		return g.matched(dir, nil)
	case rest[0] == "**":
		return g.matchAny(dir, rest)
	}

	if err := g.match(dir, rest); err != nil {
		return err
	}
	return g.matchEntries(dir, "*", elems)
}

// matchEntries finds the entries of dir that match elem, and matches the remaining elements, rest,
// below each of them.
func (g *search) matchEntries(dir, elem string, rest []string) error {
	entries, err := g.List(dir)
	if err != nil {
		return nil
	}
	for _, e := range entries {
		if skipsHidden(elem, e.Name()) {
			continue
		}

		ok, err := path.Match(elem, e.Name())
		if err != nil {
			return err
		}
		isNamed := g.triesNames && spells(elem, e.Name())
		if !ok && !isNamed {
			continue
		}
		if err := g.matched(path.Join(dir, e.Name()), rest); err != nil {
			return err
		}
	}
	return nil
}

// matched handles a name that has matched the pattern so far. It calls Found if rest is empty, and
// otherwise matches rest below name.
func (g *search) matched(name string, rest []string) error {
	st, err := g.Stat(name)
	switch {
	case err != nil:
		return nil
	case len(rest) == 0:
		g.hasFound = true
		return g.Found(name, st.Mode())
	case st.IsDir():
		return g.match(name, rest)
	}
	return nil
}

// Matched returns the length of the shortest prefix of the path name that one of the patterns
// matches. That prefix is the file itself or a directory above it. If no pattern matches, it
// returns len(name).
func Matched(patterns []string, name string) int {
	parts := strings.Split(name, "/")
	for n := range parts {
		for _, p := range patterns {
			if matches(elementsOf(p), parts[:n+1]) {
				return len(strings.Join(parts[:n+1], "/"))
			}
		}
	}
	return len(name)
}

// Matches reports whether a pattern matches the path of a file, or of a directory above it.
func Matches(pattern, name string) bool {
	elems := append(elementsOf(pattern), "**")
	return matches(elems, strings.Split(name, "/"))
}

func matches(elems, parts []string) bool {
	switch {
	case len(elems) == 0:
		return len(parts) == 0
	case elems[0] == "**" && matches(elems[1:], parts):
		return true
	case len(parts) == 0:
		return false
	case elems[0] == "**":
		return matches(elems, parts[1:])
	}
	return matchesElement(elems[0], parts[0]) && matches(elems[1:], parts[1:])
}

func matchesElement(elem, name string) bool {
	ok, _ := path.Match(elem, name) // a bad pattern matches nothing
	return ok || spells(elem, name)
}

// Selects reports whether a Glob with the given pattern would find the file name, or a directory
// above it. Unlike Matches, it obeys the rule that hidden names need an explicit dot.
func Selects(pattern, name string) bool {
	elems := elementsOf(pattern)
	for len(elems) > 0 && elems[len(elems)-1] == "**" { // dir/** is all of dir
		elems = elems[:len(elems)-1]
	}
	if len(elems) == 0 {
		elems = []string{"*"}
	}
	return selects(elems, strings.Split(name, "/"))
}

func selects(elems, parts []string) bool {
	switch {
	case len(elems) == 0:
		return true
	case elems[0] == "**" && selects(elems[1:], parts):
		return true
	case len(parts) == 0 || skipsHidden(elems[0], parts[0]):
		return false
	case elems[0] == "**":
		return selects(elems, parts[1:])
	}
	return matchesElement(elems[0], parts[0]) && selects(elems[1:], parts[1:])
}
