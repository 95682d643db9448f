package taskbuild

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func (b *Builder) readScript() error {
	if b.Script == "" {
		return nil
	}

	b.nameScript()
	b.Task.Content = &tasks.Content{}
	return b.packer.PackScript(b.Script, b.Task.Content)
}

// isScript reports whether a file below a directory is the Script, which the worker writes
// to the same place.
func (b *Builder) isScript(path, name string) bool {
	if b.Script == "" || name != filepath.Base(b.Script) {
		return false
	}
	found, err := os.Stat(path)
	script, err2 := os.Stat(b.Script)
	return err == nil && err2 == nil && os.SameFile(found, script)
}

// withScriptApart adds the script called name to files as a separate entry, if it is inside one of
// their directories.
func (b *Builder) withScriptApart(files []transfer.InputFile, name string) []transfer.InputFile {
	isScript := func(in transfer.InputFile) bool { return in.Name == name }
	if name == "" || slices.ContainsFunc(files, isScript) {
		return files
	}

	for _, dir := range files {
		source := b.sourceWithin(dir, name)
		if st, err := os.Stat(source); err == nil && st.Mode().IsRegular() {
			return append(files, transfer.InputFile{Path: source, Name: name})
		}
	}
	return files
}

// placeCode looks for the Code file among the files that the task already gets, and points
// Callee.File at it. If it is not there, placeCode returns it as an additional input.
func (b *Builder) placeCode() ([]transfer.InputFile, error) {
	if b.Code == "" {
		return nil, nil
	}

	t := &b.Task
	file := b.Code
	mayBeInRepository := t.URL != "" && filepath.IsLocal(file)
	switch st, err := os.Stat(file); {
	case errors.Is(err, fs.ErrNotExist) && mayBeInRepository:
		return nil, nil
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("file %q doesn't exist; hint: give the path of the file that defines the function", phrase.Shorten(file, 200))
	case err != nil:
		return nil, err
	case !st.Mode().IsRegular():
		return nil, fmt.Errorf("%s isn't a regular file; hint: give the path of the file that defines the function", file)
	}

	if t.Project != nil && !opaque.IsPackageFile(t.Callee.File) {
		if name, isInside := projectdir.NameOf(t.Project, file); isInside {
			t.Callee.File = name
		}
		if b.isInProject(transfer.InputFile{Path: file, Name: t.Callee.File}) {
			return nil, nil
		}
	}

	for _, in := range b.sharedFiles() {
		below, isInside := pathBelow(in.Path, file)
		if !isInside {
			continue
		}

		t.Callee.File = path.Join(in.Name, below)
		if !b.omits(in, below) {
			return nil, nil
		}
	}

	for _, in := range b.sharedFiles() {
		if in.Name == t.Callee.File {
			return nil, fmt.Errorf("%s and %s would both be uploaded as %s; hint: rename one with -in FILE:NAME", file, in.Path, in.Name)
		}
	}
	return []transfer.InputFile{{Path: file, Name: t.Callee.File}}, nil
}

// pathBelow returns the slash-separated path from top to file, which is "." if both are the same.
func pathBelow(top, file string) (below string, isInside bool) {
	top, topErr := filepath.Abs(top)
	file, fileErr := filepath.Abs(file)
	if topErr != nil || fileErr != nil {
		return "", false
	}

	below, err := filepath.Rel(top, file)
	return filepath.ToSlash(below), err == nil && filepath.IsLocal(below)
}

// isSamePath reports whether two paths differ only in their spelling.
func isSamePath(a, b string) bool {
	below, _ := pathBelow(a, b)
	return below == "."
}
