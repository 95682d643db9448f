package omit

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// adviceTimeout limits how long git may take for one directory when its answer is needed only for a
// message.
const adviceTimeout = 3 * time.Second

// Filter decides which files are left out of an upload. It isn't safe for concurrent use, except
// that walks returned by Open may run alongside other calls.
type Filter struct {
	exclude   []string // the patterns of this command
	gitignore bool
	earlier   Record // the record of the job that is being retried

	findings  findings
	workTrees map[string]ignoredFiles // ignored files by work tree, for messages; nil until a whole tree is listed
}

// New returns a Filter that applies the -exclude patterns in addition to the rules in earlier. For
// a retry, earlier is the original job's record.
func New(exclude []string, earlier Record) *Filter {
	return &Filter{
		exclude:   exclude,
		gitignore: earlier.Gitignore,
		earlier:   earlier,
		findings:  newFindings(),
		workTrees: map[string]ignoredFiles{},
	}
}

// Clone returns a filter with the same rules, and without the findings and caches of f.
func (f *Filter) Clone() *Filter { return New(f.exclude, f.earlier) }

// Walk applies a Filter to one directory. It is not safe for concurrent use.
type Walk struct {
	filter   *Filter
	dir      Dir
	patterns []pattern
	placed   []string  // the retried job's patterns, relative to the work directory
	findings *findings // points to the filter's findings only if Survey made the walk

	isRepository bool // dir is a .git, in which git ignores nothing

	scopes map[string]*scope // keyed by the path of each subdirectory, relative to dir
	err    error
}

// scope is a directory tree that one list of ignored files from git covers.
type scope struct {
	top     string // its path, relative to the walk's directory
	ignored ignoredFiles
	prefix  string // the path of top as it appears in ignored
}

// Open returns a Walk for dir that doesn't collect findings for Report.
func (f *Filter) Open(dir Dir) *Walk {
	scratch := newFindings()
	w := &Walk{filter: f, dir: dir, findings: &scratch, scopes: map[string]*scope{}}
	w.isRepository = strings.Contains("/"+filepath.ToSlash(dir.Path)+"/", "/.git/")

	// The retried job's path patterns are relative to its own directories, so they don't apply at
	// the top of a subdirectory that is being uploaded again.
	isPart := f.earlier.hasDirAbove(dir.Name)
	inherited := slices.DeleteFunc(slices.Clone(f.earlier.Exclude), func(text string) bool { return isPart && isPath(text) })
	for _, text := range slices.Concat(f.exclude, inherited) {
		w.patterns = append(w.patterns, pattern{text: text, paths: pathsIn(dir, text)})
	}

	namesDir := func(p string) bool { return dir.Name != "." && matchesAny([]string{p}, dir.Name) }
	w.placed = slices.DeleteFunc(slices.Clone(f.earlier.placed), namesDir)
	return w
}

// Survey returns a Walk for dir that collects findings for Report.
func (f *Filter) Survey(dir Dir) *Walk {
	w := f.Open(dir)
	w.findings = &f.findings
	return w
}

// Omits reports whether a file is left out. below is its path relative to the walk's directory.
// With -gitignore, every file is left out after an error from git, so check Err.
func (w *Walk) Omits(below string) bool {
	omitted := matchesAny(w.placed, path.Join(w.dir.Name, below))
	for i := range w.patterns {
		if p := &w.patterns[i]; p.matches(below) {
			w.findings.matched[p.text] = true
			omitted = true
		}
	}

	if omitted || !w.filter.gitignore || w.isRepository {
		return omitted
	}
	return path.Base(below) == ".git" || w.isIgnored(below) || w.err != nil
}

// Sends records that a file is uploaded, so that Report can warn if that may be a surprise. It does
// nothing unless the walk came from Survey.
func (w *Walk) Sends(below string) {
	if w.findings != &w.filter.findings {
		return
	}

	file := filepath.Join(w.dir.Path, filepath.FromSlash(below))
	for _, text := range w.filter.exclude {
		w.findings.checkDeeper(text, below, file)
	}

	isOfGit := slices.Contains(strings.Split(below, "/"), ".git")
	if w.filter.gitignore || isOfGit || w.findings.said[aboutIgnored] {
		return
	}
	if w.isIgnored(below) && !w.findings.isBelowIgnored(file) {
		w.findings.addIgnored(file)
	}
}

// CopiesLinks reports whether a link that leads out of the directory is replaced by its target.
func (w *Walk) CopiesLinks() bool { return w.filter.earlier.Links == "copy" }

// Err returns an error if -gitignore is in effect and git couldn't list the ignored files.
func (w *Walk) Err() error { return w.err }

// isIgnored reports whether git ignores a file.
func (w *Walk) isIgnored(below string) bool {
	s := w.scopeOf(path.Dir(below))
	if len(s.ignored) == 0 {
		return false
	}

	if s.top != "." {
		below = strings.TrimPrefix(below, s.top+"/")
	}
	return s.ignored.has(path.Join(s.prefix, below))
}

// scopeOf returns the scope that covers the subdirectory sub. Git doesn't look into other
// repositories or follow links, so each of those starts a new scope.
func (w *Walk) scopeOf(sub string) *scope {
	if s := w.scopes[sub]; s != nil {
		return s
	}

	dir := filepath.Join(w.dir.Path, filepath.FromSlash(sub))
	if sub == "." || isLink(dir) || exists(filepath.Join(dir, ".git")) {
		w.scopes[sub] = w.askGit(dir, sub)
	} else {
		w.scopes[sub] = w.scopeOf(path.Dir(sub))
	}
	return w.scopes[sub]
}

// askGit returns the scope that begins at dir. After an error, no file is ignored in it.
func (w *Walk) askGit(dir, sub string) *scope {
	ctx := context.Background()
	if !w.filter.gitignore {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, adviceTimeout)
		defer cancel()
	}

	s := &scope{top: sub}
	err := w.fill(ctx, s, dir)
	switch {
	case err == nil:
	case w.filter.gitignore:
		w.err = fmt.Errorf("-gitignore can't list the ignored files in %s: %w; hint: fix that, or use -exclude instead", phrase.Shorten(dir, 200), err)
	case exists(filepath.Join(dir, ".gitignore")):
		w.findings.unknown = fmt.Sprintf("the files listed in the .gitignore of %s are uploaded too (%v)", dir, err)
	}
	return s
}

// fill sets the ignored files of the scope that begins at dir.
func (w *Walk) fill(ctx context.Context, s *scope, dir string) (err error) {
	resolved := realPath(dir)
	top := workTreeOf(resolved)
	switch {
	case top == "" && !w.filter.gitignore && !exists(filepath.Join(dir, ".gitignore")):
		return nil
	case top == "":
		s.ignored, err = listIgnoredOutside(ctx, resolved)
		return err
	}

	// A map may upload thousands of directories from one work tree. If the answer is needed only
	// for a message, all but the first of them share one list for the whole tree.
	if !w.filter.gitignore {
		if _, isKnown := w.filter.workTrees[top]; isKnown {
			return w.filter.fillFromWorkTree(ctx, s, top, resolved)
		}
		w.filter.workTrees[top] = nil
	}

	if resolved != top {
		isWhole, err := isIgnoredDir(ctx, resolved)
		if isWhole && w.filter.gitignore {
			w.findings.whole = dir
		}
		if isWhole || err != nil {
			return err
		}
	}
	s.ignored, err = listIgnored(ctx, resolved)
	return err
}

// fillFromWorkTree sets the ignored files of s from the list for the whole work tree at top. It
// asks git for that list only once.
func (f *Filter) fillFromWorkTree(ctx context.Context, s *scope, top, dir string) (err error) {
	if f.workTrees[top] == nil {
		f.workTrees[top] = ignoredFiles{} // so that git isn't asked again after an error
		ignored, err := listIgnored(ctx, top)
		if err != nil {
			return err
		}
		f.workTrees[top] = ignored
	}

	prefix, err := filepath.Rel(top, dir)
	if err != nil {
		return err
	}

	s.prefix = filepath.ToSlash(prefix)
	if !f.workTrees[top].has(s.prefix) { // if the -in directory is itself ignored, ignore nothing in it
		s.ignored = f.workTrees[top]
	}
	return nil
}

// isLink reports whether a file is a symbolic link.
func isLink(file string) bool {
	st, err := os.Lstat(file)
	return err == nil && st.Mode().Type() == fs.ModeSymlink
}
