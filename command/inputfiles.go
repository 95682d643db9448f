package command

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// minSeparateBytes is the smallest size of files in a directory that are uploaded separately, so that workers
// can keep them for later tasks.
const minSeparateBytes = 1 << 20

// maxSeparateFiles is how many files of -in travel each by itself. More are packed into the task's tree.
const maxSeparateFiles = 1000

// expand replaces patterns by the files that match them. A file keeps its path below the part of the
// pattern that names a directory.
func (o *submitOptions) expand(all []inputFile) ([]inputFile, error) {
	var list []inputFile
	paths := map[string]string{} // by name
	for _, in := range all {
		found, err := o.matches(&in)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			switch path, ok := paths[f.name]; {
			case !ok:
				list = append(list, f)
				paths[f.name] = filepath.Clean(f.path)
			case path != filepath.Clean(f.path):
				return nil, fmt.Errorf("%s and %s both get the name %s; give one another with FILE:NAME", path, f.path, f.name)
			}
		}
	}
	return list, nil
}

// matches returns the files for which in stands.
func (o *submitOptions) matches(in *inputFile) ([]inputFile, error) {
	if in.pattern == "" {
		return []inputFile{*in}, nil
	}
	dir, pattern := splitPattern(in.pattern)
	at := func(name string) string { return filepath.Join(filepath.FromSlash(dir), filepath.FromSlash(name)) }
	var found []inputFile
	g := tree.Glob{
		Stat: func(name string) (fs.FileInfo, error) { return os.Lstat(at(name)) },
		List: func(sub string) ([]fs.DirEntry, error) {
			entries, err := os.ReadDir(at(sub))
			return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return tree.Excluded(o.exclude, path.Join(sub, e.Name())) }), err
		},
		Found: func(name string, _ fs.FileMode) error {
			if f := (inputFile{path: at(name), name: path.Join(in.name, name)}); !o.isScript(f.path, f.name) {
				found = append(found, f)
			}
			return nil
		},
	}
	switch err := g.Match(pattern); {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", shorten(in.pattern, 200), err)
	case len(found) == 0:
		return nil, fmt.Errorf("no file here matches %s", shorten(in.pattern, 200))
	case len(found) == 1 && in.name != "." && !strings.HasSuffix(in.name, "/"):
		found[0].name = path.Clean(in.name)
	}
	return found, nil
}

// escaped matches a character that is not special in a pattern.
var escaped = text.MustCompile(`(?s)\\(.)`)

// splitPattern splits a pattern into the directory before its first element with special characters, and the
// rest.
func splitPattern(pattern string) (dir, rest string) {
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
func (o *submitOptions) unquoted() (advice string, sure bool) {
	if len(o.inputs) == 0 || len(o.operands) == 0 || o.file+o.git+o.js+o.function != "" {
		return "", false
	}
	file, in := o.operands[0], o.inputs[len(o.inputs)-1].path
	dir, ext := filepath.Dir(file), filepath.Ext(file)
	alike := ext != "" && ext == filepath.Ext(in)
	if _, err := os.Stat(file); err != nil || filepath.Dir(in) != dir || isSent(file, o.inputs) || !alike && !slices.Contains(o.operands, "--") {
		return "", false
	}
	at, _ := filepath.Abs(file) // with a path, LookPath finds programs outside of PATH
	_, err := exec.LookPath(at)
	return fmt.Sprintf("%s is a file here, and was taken as the command; to send several files, quote the pattern: -in %s",
		clean(shorten(file, 200)), clean(tasks.QuoteWord(filepath.Join(dir, "*"+ext)))), alike && err != nil
}

// needsTree reports whether a file has to travel in the task's tree, because tasks.Input cannot describe
// it: a directory, a file with holes, or a name that is not text.
func needsTree(in inputFile) bool {
	st, err := os.Stat(in.path)
	return err == nil && (st.IsDir() || tree.HasHoles(st) || tasks.CheckName(in.name) != nil)
}

// pack adds files and directories to the task.
func (o *submitOptions) pack(t *tasks.Task, all []inputFile, p *packer) error {
	p.inputs = append(p.inputs, all...)

	var inTree []inputFile
	t.Inputs = slices.Grow(t.Inputs, len(all)) // p keeps pointers into it until all is sent
	for _, in := range all {
		st, err := os.Stat(in.path)
		switch {
		case err != nil:
			return explainMissingInput(in, err)
		case !st.IsDir() && !st.Mode().IsRegular():
			return fmt.Errorf("%s is not a regular file", in.path)
		case !st.IsDir() && in.name == ".":
			return fmt.Errorf("%s is a file, which cannot be named \".\"; want -in FILE:NAME", in.path)
		case needsTree(in) || len(all) > maxSeparateFiles:
			inTree = append(inTree, in)
			continue
		}
		t.Inputs = append(t.Inputs, tasks.Input{Name: in.name})
		to := &t.Inputs[len(t.Inputs)-1]
		if st, err = p.packFile(in.path, &to.Content); err != nil {
			return err
		}
		to.Mode, to.ModTime = uint32(st.Mode().Perm()), st.ModTime()
	}
	if len(inTree) == 0 {
		return nil
	}
	if t.Tree != nil {
		return errors.New("the file of -task has a tree already; name its directories with -in too")
	}
	return p.packTree(t, func(to *tree.Packer) error {
		to.CopyOutside, to.Exclude = o.links == "copy", o.exclude
		to.Skip = o.isScript
		for _, in := range inTree {
			if err := to.Add(in.path, in.name); err != nil {
				return err
			}
		}
		return nil
	})
}

// isScript reports whether a file below a directory of -in is the file of -file, which the worker writes
// to the same place.
func (o *submitOptions) isScript(path, name string) bool {
	if o.file == "" || name != filepath.Base(o.file) {
		return false
	}
	a, err := os.Stat(path)
	b, err2 := os.Stat(o.file)
	return err == nil && err2 == nil && os.SameFile(a, b)
}

// packedTree is what Packer did not put into a tree.
type packedTree struct {
	notes []string // for the user
	apart []*separateFile
}

// separateFile is a file that is uploaded separately.
type separateFile struct {
	path string
	tasks.Input
}

// packTree packs the task's tree; add adds the files to it. A large tree is packed again during the upload, so
// that it is never in memory as a whole.
func (p *packer) packTree(t *tasks.Task, add func(*tree.Packer) error) error {
	t.Tree = &tasks.Content{}
	var last *packedTree
	open := func() (io.ReadCloser, error) {
		packed := &packedTree{}
		last = packed
		r, w := io.Pipe()
		go func() {
			b := bufio.NewWriterSize(w, 256<<10)
			w.CloseWithError(cmp.Or(packed.write(b, t, add), b.Flush()))
		}()
		return r, nil
	}
	return p.pack(upload{what: "the directories of -in", open: open, to: t.Tree, sent: func() {
		for _, n := range last.notes {
			p.note(n)
		}
		for _, f := range last.apart {
			p.uploads = append(p.uploads, upload{what: f.path, open: openFile(f.path), to: &f.Content, sent: func() { t.Inputs = append(t.Inputs, f.Input) }})
		}
	}})
}

func (k *packedTree) write(w io.Writer, t *tasks.Task, add func(*tree.Packer) error) error {
	tw := tree.NewWriter(w)
	to := tree.NewPacker(tw)
	to.Note = func(s string) { k.notes = append(k.notes, s) }
	to.Apart = func(path, name string, st fs.FileInfo) bool {
		if st.Size() < minSeparateBytes || tree.HasHoles(st) || tasks.CheckName(name) != nil || len(t.Inputs)+len(k.apart) >= tasks.MaxInputs {
			return false
		}
		k.apart = append(k.apart, &separateFile{path, tasks.Input{Name: name, Mode: uint32(st.Mode().Perm())}})
		return true
	}
	if err := add(to); err != nil {
		return err
	}
	return tw.Close()
}
