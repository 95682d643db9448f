// Package missed takes the paths that tasks looked for but didn't find in -image mine, and reports
// which of them exist on this host.
//
// The paths come from a worker, so this package never opens them, and its findings are shown only
// to the user and never sent back. Caches, history files and -image-exclude paths are never
// suggested (see survey.Judge).
package missed

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// Findings lists the paths that tasks missed and that exist on this host. Each list is sorted.
// Public and Private omit any path that is inside another one in the same list.
type Findings struct {
	Public  []string // paths that can be suggested for -image-in
	Private []string // paths that other users can't read, or that may contain secrets
	Listed  []string // directories that a task listed, but the snapshot has only in part
}

// With returns the union of f and other.
func (f Findings) With(other Findings) Findings {
	return Findings{
		Public:  outermost(slices.Concat(f.Public, other.Public)),
		Private: outermost(slices.Concat(f.Private, other.Private)),
		Listed:  slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.Listed, other.Listed)))),
	}
}

// Len returns the number of paths.
func (f Findings) Len() int { return len(f.Public) + len(f.Private) + len(f.Listed) }

// Find checks the paths in report, which is the text of tasks.Cause.MissedPaths, against this host.
func Find(report string) (f Findings) {
	digest, misses := catalog.DecodeMisses(report)
	judge := survey.NewJudge(os.Getenv, excludedFrom(digest))

	for _, m := range misses {
		if m.Rest == catalog.AnyEntry {
			if judge.NamesListed(m.Path) {
				f.Listed = append(f.Listed, m.Path)
			}
			continue
		}

		file := wantedBy(m)

		switch judge.Of(file) {
		case survey.Advisable:
			f.Public = append(f.Public, file)
		case survey.Private:
			f.Private = append(f.Private, file)
		}
	}
	return Findings{}.With(f)
}

// wantedBy returns the narrowest path whose inclusion could satisfy the failed lookup m.
func wantedBy(m catalog.Miss) string {
	file := filepath.Join(m.Path, m.Rest)
	_, err := os.Lstat(file)

	switch {
	case err == nil && filepath.Base(file) == "__init__.py": // Python needs the package's other modules too
		return filepath.Dir(file)
	case err != nil && strings.Contains(m.Path, "/."):
		// A hidden directory holds one program's settings. Once the task saw that it was missing,
		// it didn't ask for the other files in it.
		return m.Path
	}
	return file
}

func outermost(paths []string) (kept []string) {
	for _, path := range slices.Sorted(slices.Values(paths)) {
		if !slices.ContainsFunc(kept, func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }) {
			kept = append(kept, path)
		}
	}
	return kept
}
