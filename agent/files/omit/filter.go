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

	"github.com/scagent/scagent/tasks"
)

// adviceTimeout bounds the questions to git about one directory if they only serve a message.
const adviceTimeout = 3 * time.Second

// Filter decides which files stay on this host. Only the walks of Open may run at the same time as other calls.
type Filter struct {
	exclude   []string // the patterns of this command
	gitignore bool
	earlier   Record // of the job that is retried

	findings  findings
	workTrees map[string]ignoredFiles // for messages, by their tops; nil: only a part of it was listed so far
}

// New returns a filter that applies the values of -exclude in addition to a record. For a retry, that is the record of the job.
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

// Walk is a Filter within one directory. It is not safe for concurrent use.
type Walk struct {
	filter   *Filter
	dir      Dir
	patterns []pattern
	placed   []string  // patterns of the earlier job for paths in the work directory
	findings *findings // those of the filter if the walk is a survey

	isRepository bool // dir is a .git, in which git ignores nothing

	scopes map[string]*scope // by the paths of directories in dir
	err    error
}

// scope is a directory for which one answer of git applies.
type scope struct {
	top     string // its path in the directory of the walk
	ignored ignoredFiles
	prefix  string // the path of top in ignored
}

// Open returns a walk that leaves no findings for Report.
func (f *Filter) Open(dir Dir) *Walk {
	scratch := newFindings()
	w := &Walk{filter: f, dir: dir, findings: &scratch, scopes: map[string]*scope{}}
	w.isRepository = strings.Contains("/"+filepath.ToSlash(dir.Path)+"/", "/.git/")

	// The paths of the job begin in its own directories, not in a subdirectory that is sent again.
	isPart := f.earlier.hasDirAbove(dir.Name)
	inherited := slices.DeleteFunc(slices.Clone(f.earlier.Exclude), func(text string) bool { return isPart && isPath(text) })
	for _, text := range slices.Concat(f.exclude, inherited) {
		w.patterns = append(w.patterns, pattern{text: text, paths: pathsIn(dir, text)})
	}

	namesDir := func(p string) bool { return dir.Name != "." && matchesAny([]string{p}, dir.Name) }
	w.placed = slices.DeleteFunc(slices.Clone(f.earlier.placed), namesDir)
	return w
}

// Survey returns a walk whose findings Report says.
func (f *Filter) Survey(dir Dir) *Walk {
	w := f.Open(dir)
	w.findings = &f.findings
	return w
}

// Omits reports whether a file stays here. below is its path in the directory. After an error all files stay, see Err.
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

// Sends tells a survey that a file travels. Other walks ignore the call.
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

// Err returns the error of -gitignore if git could not say which files it ignores.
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

// scopeOf returns the scope of a directory. Git does not look into other repositories or through links, so each begins a scope.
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
		w.err = fmt.Errorf("-gitignore can't list the ignored files in %s: %w; hint: fix that, or use -exclude instead", tasks.Shorten(dir, 200), err)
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

	// A map may send thousands of directories of one work tree. For a message, one list serves all but the first.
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

// fillFromWorkTree is Walk.fill with the list of the whole work tree, for which it asks git once.
func (f *Filter) fillFromWorkTree(ctx context.Context, s *scope, top, dir string) (err error) {
	if f.workTrees[top] == nil {
		f.workTrees[top] = ignoredFiles{} // an error is not repeated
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
	if !f.workTrees[top].has(s.prefix) { // otherwise -in names an ignored directory
		s.ignored = f.workTrees[top]
	}
	return nil
}

// isLink reports whether a file is a symbolic link.
func isLink(file string) bool {
	st, err := os.Lstat(file)
	return err == nil && st.Mode().Type() == fs.ModeSymlink
}
