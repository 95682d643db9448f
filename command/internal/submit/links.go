package submit

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks/store/tree"
)

// linksOutOf reports whether f, which is within dir, is a symbolic link to an existing file outside of dir.
func linksOutOf(dir, f transfer.InputFile) bool {
	target, err := os.Readlink(filepath.Clean(f.Path))
	if err != nil {
		return false
	}
	if _, err := os.Stat(f.Path); err != nil {
		return false
	}
	return !tree.LeadsInside(strings.TrimPrefix(f.Name, dir.Name+"/"), filepath.ToSlash(target))
}

// travelsApart returns the test for files that a directory leaves out, because they travel by themselves. So the
// target of a link that the user has named replaces the link.
func (o *Options) travelsApart(all []transfer.InputFile) func(file, name string) bool {
	paths := map[string]string{} // by name
	for _, f := range all {
		paths[f.Name] = filepath.Clean(f.Path)
	}

	return func(file, name string) bool {
		return paths[name] == file || o.isScript(file, name)
	}
}
