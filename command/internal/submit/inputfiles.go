package submit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Expand replaces patterns by the files that match them. A file keeps its path below the part of the
// pattern that names a directory. note gets warnings.
func (o *Options) Expand(all []transfer.InputFile, note func(string)) ([]transfer.InputFile, error) {
	var list []transfer.InputFile
	paths := map[string]string{} // by name
	for _, in := range all {
		found, err := o.matches(&in, note)
		if err != nil {
			return nil, err
		}

		for _, f := range found {
			switch path, ok := paths[f.Name]; {
			case !ok:
				list = append(list, f)
				paths[f.Name] = filepath.Clean(f.Path)
			case path != filepath.Clean(f.Path):
				return nil, fmt.Errorf("%s and %s both get the name %s; give one another with FILE:NAME", path, f.Path, f.Name)
			}
		}
	}

	if o.Relative {
		list = o.withoutNested(list)
	}
	return list, nil
}

// matches returns the files for which in stands.
func (o *Options) matches(in *transfer.InputFile, note func(string)) ([]transfer.InputFile, error) {
	if in.Pattern == "" {
		return []transfer.InputFile{*in}, nil
	}

	dir, pattern := SplitPattern(in.Pattern)
	at := func(name string) string { return filepath.Join(filepath.FromSlash(dir), filepath.FromSlash(name)) }
	walk := o.filter().Survey(omit.Dir{Path: cmp.Or(filepath.FromSlash(dir), "."), Name: path.Clean(in.Name)})

	var found []transfer.InputFile
	var unreadable error // the first; a shell also skips such directories
	omitted := false
	keepError := func(err error) {
		if unreadable == nil && errors.Is(err, fs.ErrPermission) {
			unreadable = err
		}
	}

	g := tree.Glob{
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
			if f := (transfer.InputFile{Path: at(name), Name: path.Join(in.Name, name)}); !o.isScript(f.Path, f.Name) {
				walk.Sends(name)
				found = append(found, f)
			}
			return nil
		},
	}

	err := g.Match(pattern)
	shown := tasks.Shorten(in.Pattern, 200)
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
		return nil, fmt.Errorf("no file here matches %s, apart from those that -exclude or -gitignore leaves out", shown)
	case len(found) == 0:
		return nil, fmt.Errorf("no file here matches %s", shown)
	case len(found) == 1 && in.Name != "." && !strings.HasSuffix(in.Name, "/"):
		found[0].Name = path.Clean(in.Name)
	}
	return found, nil
}

// escaped matches a character that is not special in a pattern.
var escaped = text.MustCompile(`(?s)\\(.)`)

// SplitPattern splits a pattern into the directory before its first element with special characters, and the
// rest.
func SplitPattern(pattern string) (dir, rest string) {
	elems := strings.Split(pattern, "/")
	i := slices.IndexFunc(elems, func(e string) bool { return tree.IsPattern(escaped.ReplaceAllString(e, "")) })
	if i < 0 {
		i = len(elems) - 1
	}
	if i > 0 {
		dir = escaped.ReplaceAllString(strings.Join(elems[:i], "/"), "$1") + "/"
	}
	return dir, strings.Join(elems[i:], "/")
}

// unquoted returns advice if the command begins with a file that looks like one more for the last -in. Then
// the shell has probably replaced a pattern by the names of several files, of which -in takes the first.
// sure reports that the file is no program.
func (o *Options) unquoted() (advice string, sure bool) {
	isCommand := o.file == "" && o.git == "" && !o.CallsFunction()
	if len(o.Inputs) == 0 || len(o.Operands) == 0 || !isCommand {
		return "", false
	}
	if o.image.entrypoint { // the operands may be only arguments
		return "", false
	}

	file := o.Operands[0]
	in := o.Inputs[len(o.Inputs)-1].Path
	dir := filepath.Dir(file)
	ext := filepath.Ext(file)
	alike := ext != "" && ext == filepath.Ext(in)
	_, err := os.Stat(file)
	isUnsentSibling := err == nil && filepath.Dir(in) == dir && !isSent(file, o.SentFiles())
	if !isUnsentSibling || !alike && !slices.Contains(o.Operands, "--") {
		return "", false
	}

	at, _ := filepath.Abs(file) // with a path, LookPath finds programs outside of PATH
	_, err = exec.LookPath(at)
	return fmt.Sprintf("%s is a file here, and was taken as the command; to send several files, quote the pattern: -in %s",
		printable.Text(tasks.Shorten(file, 200)), printable.Text(tasks.QuoteWord(filepath.Join(dir, "*"+ext)))), alike && err != nil
}

// Pack adds files and directories to the task.
func (o *Options) Pack(t *tasks.Task, all []transfer.InputFile, p *transfer.Packer) error {
	return o.packInto(transfer.FilesOfTask(t), all, p)
}

// packInto adds files and directories to a task or a setup.
func (o *Options) packInto(into transfer.Files, all []transfer.InputFile, p *transfer.Packer) error {
	return p.PackInputs(into, all, transfer.Selection{Filter: o.filter(), Skip: o.travelsApart(all)})
}

// isScript reports whether a file below a directory of -in is the file of -file, which the worker writes
// to the same place.
func (o *Options) isScript(path, name string) bool {
	if o.file == "" || name != filepath.Base(o.file) {
		return false
	}
	a, err := os.Stat(path)
	b, err2 := os.Stat(o.file)
	return err == nil && err2 == nil && os.SameFile(a, b)
}
