package taskbuild

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Expand replaces each pattern with the files that match it. A match is named by the input's Name,
// followed by its path relative to the pattern's leading directory, the part without wildcards. A
// single match gets Name itself, unless Name is "." or ends in a slash.
func (b *Builder) Expand(all []transfer.InputFile) ([]transfer.InputFile, error) {
	return b.expand(all, b.Note)
}

// Matches returns the files that in stands for, like Expand, but reports no warnings. It returns
// nil after an error.
func (b *Builder) Matches(in transfer.InputFile) []transfer.InputFile {
	found, _ := b.matches(&in, func(string) {})
	return found
}

func (b *Builder) expand(all []transfer.InputFile, note func(string)) ([]transfer.InputFile, error) {
	if err := b.checkStrictNames(all); err != nil {
		return nil, err
	}

	var list []transfer.InputFile
	paths := map[string]string{} // by name
	for _, in := range all {
		found, err := b.matches(&in, note)
		if err != nil {
			return nil, err
		}

		for _, f := range found {
			if f.Name, err = b.nameInProject(f); err != nil {
				return nil, err
			}

			switch path, ok := paths[f.Name]; {
			case !ok:
				list = append(list, f)
				paths[f.Name] = filepath.Clean(f.Path)
			case !isSamePath(path, f.Path):
				return nil, fmt.Errorf("%s and %s would both be uploaded as %s; hint: rename one with FILE:NAME", path, f.Path, f.Name)
			}
		}
	}

	if b.Relative || b.Task.Project != nil {
		list = b.withoutNested(list)
	}
	return list, nil
}

// checkStrictNames rejects duplicate names, and names outside the work directory, if StrictNames is
// set.
func (b *Builder) checkStrictNames(inputs []transfer.InputFile) error {
	if !b.StrictNames {
		return nil
	}

	paths := map[string]string{} // by name
	for _, in := range inputs {
		if other, taken := paths[in.Name]; taken {
			return fmt.Errorf("%w: %s and %s would both be uploaded as %s; hint: give one a different File.Name", tasks.ErrBadTask, other, in.Path, in.Name)
		}
		paths[in.Name] = in.Path

		if err := tasks.CheckRemotePath(in.Name); err != nil && in.Name != "." {
			return fmt.Errorf("%w: %s: %w", tasks.ErrBadTask, in.Path, err)
		}
	}
	return nil
}

// matches returns the files that match in.Pattern, or just in if it has no pattern.
func (b *Builder) matches(in *transfer.InputFile, note func(string)) ([]transfer.InputFile, error) {
	if in.Pattern == "" {
		if err := filetree.CheckDotDot(in.Path); err != nil {
			return nil, err
		}
		return []transfer.InputFile{*in}, nil
	}

	dir, pattern := transfer.SplitPattern(in.Pattern)
	if err := filetree.CheckDotDot(filepath.FromSlash(dir)); err != nil {
		return nil, err
	}

	at := func(name string) string { return filepath.Join(filepath.FromSlash(dir), filepath.FromSlash(name)) }
	walk := b.Filter.Survey(omit.Dir{Path: cmp.Or(filepath.FromSlash(dir), "."), Name: path.Clean(in.Name)})

	var found []transfer.InputFile
	var unreadable error // the first permission error; like a shell, skip such directories
	omitted := false
	keepError := func(err error) {
		if unreadable == nil && errors.Is(err, fs.ErrPermission) {
			unreadable = err
		}
	}

	g := filetree.Glob{
		Stat: func(name string) (fs.FileInfo, error) {
			st, err := os.Lstat(at(name))
			keepError(err)
			if err == nil && walk.Omits(name) {
				omitted = true
				return nil, fs.ErrNotExist
			}
			return st, err
		},
		List: func(sub string) ([]fs.DirEntry, error) {
			entries, err := os.ReadDir(at(sub))
			keepError(err)
			return entries, err
		},
		Found: func(name string, _ fs.FileMode) error {
			if f := (transfer.InputFile{Path: at(name), Name: path.Join(in.Name, name)}); !b.isScript(f.Path, f.Name) {
				walk.Sends(name)
				found = append(found, f)
			}
			return nil
		},
	}

	err := g.Match(pattern)
	shown := phrase.Shorten(in.Pattern, 200)
	if unreadable != nil && len(found) > 0 {
		note(fmt.Sprintf("%s may match more files: %v", shown, unreadable))
	}

	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", shown, err)
	case walk.Err() != nil:
		return nil, walk.Err()
	case len(found) == 0 && unreadable != nil:
		return nil, fmt.Errorf("%s: %w", shown, unreadable)
	case len(found) == 0 && omitted:
		return nil, fmt.Errorf("every file that matches %s is left out by -exclude or -gitignore", shown)
	case len(found) == 0:
		return nil, fmt.Errorf("no local file matches %s", shown)
	case len(found) == 1 && in.Name != "." && !strings.HasSuffix(in.Name, "/"):
		found[0].Name = path.Clean(in.Name)
	}
	return found, nil
}

// withoutNested drops the files that a directory in the list already includes. This happens if a
// make rule depends on both, for example.
func (b *Builder) withoutNested(files []transfer.InputFile) []transfer.InputFile {
	byName := map[string]transfer.InputFile{}
	for _, f := range files {
		byName[f.Name] = f
	}

	return slices.DeleteFunc(files, func(f transfer.InputFile) bool {
		if _, err := os.Lstat(f.Path); err != nil { // pack reports it
			return false
		}

		for name := f.Name; name != "."; name = path.Dir(name) {
			dir, isSent := byName[path.Dir(name)]
			isWithin := isSent && b.sourceWithin(dir, f.Name) == filepath.Clean(f.Path)
			if isWithin && !linksOutOf(dir, f) {
				return true
			}
		}
		return false
	})
}

// isRedundant reports whether an item's file can be skipped, because the task gets it anyway.
// Without Relative or a project, two cases aren't skipped, because stored keys depend on them: a
// directory is still packed with the shared files, and a file still overrides the setup's copy.
func (b *Builder) isRedundant(f transfer.InputFile) bool {
	if b.Relative || b.Task.Project != nil {
		return b.isInProject(f) || b.isShared(f)
	}
	return len(b.Files) > 0 && !b.setupHasFiles && b.isShared(f) && !transfer.NeedsTree(f)
}

// isShared reports whether all tasks get a file anyway, under the same name.
func (b *Builder) isShared(f transfer.InputFile) bool {
	if _, err := os.Lstat(f.Path); err != nil {
		return false
	}

	source := filepath.Clean(f.Path)
	return slices.ContainsFunc(b.Files, func(in transfer.InputFile) bool {
		if in.Name == f.Name {
			return filepath.Clean(in.Path) == source
		}
		return b.sourceWithin(in, f.Name) == source
	})
}

// sourceWithin returns the local path from which dir would supply the file called name in the work
// directory. It returns "" if name is not below dir, or is left out.
func (b *Builder) sourceWithin(dir transfer.InputFile, name string) string {
	below, isBelow := strings.CutPrefix(name, dir.Name+"/")
	if !isBelow && dir.Name != "." {
		return ""
	}
	if b.omits(dir, below) {
		return ""
	}
	return filepath.Join(dir.Path, filepath.FromSlash(below))
}

// omits reports whether the filter leaves out a file below an input.
func (b *Builder) omits(in transfer.InputFile, below string) bool {
	if below == "." {
		return false
	}

	walk := b.Filter.Open(omit.Dir{Path: in.Path, Name: in.Name})
	name := ""
	for part := range strings.SplitSeq(below, "/") {
		name = path.Join(name, part)
		if walk.Omits(name) {
			return true
		}
	}
	return false
}

// linksOutOf reports whether f, which is within dir, is a symbolic link to an existing file outside of dir.
func linksOutOf(dir, f transfer.InputFile) bool {
	target, err := os.Readlink(filepath.Clean(f.Path))
	if err != nil {
		return false
	}
	if _, err := os.Stat(f.Path); err != nil {
		return false
	}
	return !filetree.LeadsInside(strings.TrimPrefix(f.Name, dir.Name+"/"), filepath.ToSlash(target))
}

// travelsApart returns a function that reports whether to skip a file when packing a directory,
// because it is uploaded separately. This lets the target of an explicitly listed link replace the
// link, as with -relative -in src -in src/data. That works only among the shared files: if the
// second -in contains a replacement string, the user needs -links copy.
func (b *Builder) travelsApart(all []transfer.InputFile) func(file, name string) bool {
	paths := map[string]string{} // by name
	for _, f := range all {
		paths[f.Name] = filepath.Clean(f.Path)
	}

	return func(file, name string) bool {
		return paths[name] == file || b.isScript(file, name)
	}
}
