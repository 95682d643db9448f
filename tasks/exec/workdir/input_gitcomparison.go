package workdir

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/store/changes"
)

// CompareInputs compares the inputs recorded in a View.InputList with a git work tree, and returns
// the sorted names of the files that differ. Modes are ignored. A file that exists on only one side
// counts as differing only if its directory exists on both sides and was uploaded as a whole.
// treeDirs lists the directories that were uploaded as a whole in the inputs' tree, since the input
// list doesn't include them.
func CompareInputs(inputList string, treeDirs []string, workTree string) (differing []string, err error) {
	root, err := os.OpenRoot(workTree)
	if err != nil {
		return nil, internal("compare the files of the setup with the commit", err)
	}
	defer root.Close()

	inputs := readInputList(inputList)
	for _, dir := range treeDirs {
		inputs[dir] = hashedFile{Stamp: changes.Stamp{Mode: fs.ModeDir}}
	}

	for name, input := range inputs {
		switch {
		case !exists(root, name):
			if dir := path.Dir(name); inputs[dir].Mode.IsDir() && exists(root, dir) {
				differing = append(differing, name)
			}
		case input.Mode.IsDir():
			differing = append(differing, inputs.missingIn(root, name)...)
		case !input.hasContentOf(root, name):
			differing = append(differing, name)
		}
	}

	differing = slices.DeleteFunc(differing, func(name string) bool { return strings.Contains("/"+name+"/", "/.git/") })
	slices.Sort(differing)
	return differing, nil
}

func exists(root *os.Root, name string) bool {
	_, err := root.Lstat(filepath.FromSlash(name))
	return err == nil
}

// missingIn returns the entries of a directory that are not inputs.
func (p placedInputs) missingIn(root *os.Root, dir string) (names []string) {
	entries, err := readDir(root, dir)
	if err != nil {
		return []string{dir}
	}

	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if _, isInput := p[name]; !isInput {
			names = append(names, name)
		}
	}
	return names
}

// hasContentOf reports whether the input f has the same content as the named file. If that file is
// a symbolic link but the input is a regular file, the submitter followed the link, so it is
// followed here too.
func (f hashedFile) hasContentOf(root *os.Root, name string) bool {
	other := readHashedFile(root, name)
	if f.Mode.IsRegular() && other.Mode.Type() == fs.ModeSymlink {
		return f.hash == hashOf(root, filepath.FromSlash(name))
	}
	return f.Size == other.Size && f.hash == other.hash
}
