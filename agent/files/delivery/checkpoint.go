package delivery

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// A checkpoint is no result: nobody has asked for it by -out, and its task may have failed. So it replaces only what
// an earlier fetch of its job has written, and replaces that whole. If anything else is in its way, it gets a
// directory of its own.

// The names in the temporary directory of a checkpoint.
const (
	arrivedName  = "new"
	replacedName = "old"
)

// WriteCheckpoint writes the checkpoint of t below dir. It adds all files to made, also those that w does not want.
func (w *ResultWriter) WriteCheckpoint(ctx context.Context, t *api.TaskStatus, dir string, made *tree.NameList) (notes []string, err error) {
	if _, err := newPathFinder(w.Dir).make(destination{path: dir}); err != nil {
		return nil, writeError{err}
	}

	stage, err := w.stage(dir)
	if err != nil {
		return nil, writeError{err}
	}
	defer os.RemoveAll(stage)

	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()

	c := &stagedCheckpoint{root: root, stage: filepath.Base(stage), made: made}
	if notes, err = c.unpack(ctx, w, t); err != nil || len(c.files) == 0 {
		return notes, err
	}

	earlier := readFetched(t.Run, dir)
	if taken := slices.IndexFunc(c.tops, func(name string) bool { return !c.mayReplace(name, earlier) }); taken >= 0 {
		aside := "checkpoint-" + t.ID.Short()
		err = c.replace(c.arrived("."), aside)
		notes = append(notes, "kept "+filepath.Join(dir, c.tops[taken])+"; the checkpoint is in "+filepath.Join(dir, aside))
		dir = filepath.Join(dir, aside)
	} else {
		err = c.moveIn(earlier, len(w.Only) == 0)
	}
	if err != nil {
		return nil, err
	}

	w.Moved += len(c.files)
	if w.Written != nil {
		for _, name := range c.files {
			w.Written[filepath.Join(dir, name)] = true
		}
	}
	return notes, nil
}

// stagedCheckpoint is a checkpoint in a temporary directory.
type stagedCheckpoint struct {
	root  *os.Root // of the directory that gets it
	stage string   // in root

	tops  []string // its outermost files and directories
	files []string // those that are wanted
	made  *tree.NameList
}

// arrived returns the path in root of a file of the checkpoint.
func (c *stagedCheckpoint) arrived(name string) string {
	return filepath.Join(c.stage, arrivedName, name)
}

// unpack downloads the checkpoint of t, and leaves the files that w wants.
func (c *stagedCheckpoint) unpack(ctx context.Context, w *ResultWriter, t *api.TaskStatus) (notes []string, err error) {
	copied := &api.TaskStatus{
		ID:      t.ID,
		State:   tasks.StateDone,
		Outputs: []api.OutputStatus{{Name: ".", Type: api.TypeTree, Blob: t.Checkpoint.Blob, Size: t.Checkpoint.Size}},
	}
	to := ResultWriter{Client: w.Client, Dir: filepath.Join(c.root.Name(), c.arrived(".")), Elsewhere: w.Elsewhere, Resumer: w.Resumer}
	if notes, err = to.Write(ctx, copied, Plan{}); err != nil {
		return notes, err
	}

	isDir := map[string]bool{}
	for _, f := range copied.Outputs { // the entries of the tree, each directory before its contents
		name := f.FullName()
		isDir[name] = f.Type == api.TypeDir
		local, err := filepath.Rel(to.Dir, to.names.inDir(to.Dir, name, isDir[name]))
		if err != nil {
			return notes, err
		}

		if !isDir[name] {
			c.made.Add(name)
		}

		switch {
		case isDir[name]:
			err = c.root.Chmod(c.arrived(local), fs.FileMode(f.Mode&0o777|0o700)) // so that it can be moved and removed
		case w.wants(name):
			c.files = append(c.files, local)
		default:
			err = c.root.Remove(c.arrived(local))
		}
		if err != nil {
			return notes, err
		}

		if !isDir[path.Dir(name)] && c.has(c.arrived(local)) {
			c.tops = append(c.tops, local)
		}
	}
	return notes, nil
}

// has reports whether something may be at a path in root.
func (c *stagedCheckpoint) has(name string) bool {
	_, err := c.root.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// mayReplace reports whether nothing is lost if the checkpoint takes a name.
func (c *stagedCheckpoint) mayReplace(name string, earlier *fetchedFiles) bool {
	if c.isBehindReturnedLink(name) {
		return false
	}
	if !c.has(name) {
		return true
	}

	here := fingerprint(c.root, name)
	return here != "" && (here == earlier.byName[name] || here == fingerprint(c.root, c.arrived(name)))
}

// isBehindReturnedLink reports whether the way to a name has a link that a task has returned.
func (c *stagedCheckpoint) isBehindReturnedLink(name string) bool {
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if st, err := c.root.Lstat(dir); err == nil && isReturnedLink(st) {
			return true
		}
	}
	return false
}

// moveIn gives the files their own names. If they are the whole checkpoint, the unchanged rest of the earlier one goes.
func (c *stagedCheckpoint) moveIn(earlier *fetchedFiles, isWhole bool) error {
	defer earlier.write()

	for name, written := range earlier.byName {
		isOutdated := isWhole && !slices.Contains(c.tops, name)
		if isOutdated && fingerprint(c.root, name) == written {
			if err := c.root.RemoveAll(name); err != nil {
				return err
			}
			delete(earlier.byName, name)
		}
	}

	for _, name := range c.tops {
		if err := c.replace(c.arrived(name), name); err != nil {
			return err
		}
		earlier.remember(c.root, name)
	}
	return nil
}

// replace renames a file or directory, and removes what had its new name.
func (c *stagedCheckpoint) replace(from, to string) error {
	if err := c.root.MkdirAll(filepath.Dir(to), 0o777); err != nil {
		return err
	}

	replaced := filepath.Join(c.stage, replacedName)
	if err := c.root.Rename(to, replaced); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := c.root.Rename(from, to); err != nil {
		return err
	}
	return c.root.RemoveAll(replaced)
}
