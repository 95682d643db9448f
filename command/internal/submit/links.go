package submit

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// checkOutputLinks rejects an output below a symbolic link that transfer.FileWriter would not follow after the run.
// The link cannot be trusted, because an earlier task may have sent it.
func (o *Options) checkOutputLinks(t *tasks.Task) error {
	if o.Detach || o.Target.Several() { // the files go to other directories
		return nil
	}

	root, err := os.OpenRoot(o.OutDir)
	if err != nil { // the writer makes the directory, or reports the error
		return nil
	}
	defer root.Close()

	for _, pattern := range slices.Concat(t.Outputs, t.OutputsAlways) {
		dir, _ := SplitPattern(path.Clean(pattern))
		if link := escapingLink(root, dir); link != "" {
			link = tasks.QuoteWord(filepath.Join(o.OutDir, link))
			return fmt.Errorf("the output %s is below the symbolic link %s, which is absolute or leads outside; "+
				"use -out-dir %[2]s and name the output from there, or replace the link with a directory", tasks.QuoteWord(pattern), link)
		}
	}
	return nil
}

// escapingLink returns the first symbolic link on the way to dir that root does not follow, or "".
func escapingLink(root *os.Root, dir string) string {
	name := ""
	for part := range strings.SplitSeq(dir, "/") {
		name = filepath.Join(name, part)
		if _, err := root.Readlink(name); err != nil {
			continue
		}
		if _, err := root.Stat(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return name
		}
	}
	return ""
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
