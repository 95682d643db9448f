package delivery

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
)

// A checkpoint replaces an earlier checkpoint of the same job as a whole. If any other file is in
// the way, the checkpoint is written to a separate directory instead.

// These are the entries of a checkpoint's temporary directory: the downloaded checkpoint, and the
// local file or directory that is being replaced.
const (
	arrivedName  = "new"
	replacedName = "old"
)

// deliverCheckpoint writes the checkpoint of t below dir.
func (r *Receiver) deliverCheckpoint(ctx context.Context, t *api.TaskStatus, dir string) (notes []note.Note, err error) {
	if _, err := newPathFinder(r.cfg.Dir).make(destination{path: dir}); err != nil {
		return nil, writeError{err}
	}
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	stage, err := r.makeTemporaryDir(dir)
	if err != nil {
		return nil, writeError{err}
	}
	defer os.RemoveAll(stage)

	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()

	c := &stagedCheckpoint{root: root, stage: filepath.Base(stage), earlier: r.ledger.Checkpoint(t.Run, absolute)}
	if notes, err = c.unpack(ctx, r, t); err != nil || len(c.files) == 0 {
		return notes, err
	}

	if taken := slices.IndexFunc(c.tops, c.mustStay); taken >= 0 {
		aside := "checkpoint-" + t.ID.Short()
		err = c.replace(c.arrived("."), aside)
		notes = append(notes, note.New(note.Kept, "kept the existing %s, and wrote the checkpoint to %s", filepath.Join(dir, c.tops[taken]), filepath.Join(dir, aside)))
		dir = filepath.Join(dir, aside)
	} else {
		err = c.moveIn(len(r.cfg.Only) == 0)
	}
	r.ledger.RecordCheckpoint(t.Run, absolute, c.earlier, c.moved)
	if err != nil {
		return nil, err
	}

	r.countTask(t.ID)
	for _, name := range c.files {
		r.countWritten(filepath.Join(dir, name))
	}
	return notes, nil
}

// stagedCheckpoint is a checkpoint that is downloaded to a temporary directory before it is moved
// into place.
type stagedCheckpoint struct {
	root  *os.Root // the destination directory
	stage string   // the temporary directory, relative to root

	tops  []string // the checkpoint's outermost files and directories
	files []string // the files that Config.Only selects
	moved []string // the paths moved into place so far, which need a sync

	earlier map[string]string // fingerprints of the job's previously fetched checkpoint, by name
}

// arrived returns the path, relative to root, of the downloaded copy of the named file.
func (c *stagedCheckpoint) arrived(name string) string {
	return filepath.Join(c.stage, arrivedName, name)
}

// unpack downloads the checkpoint of t into the temporary directory, and deletes the files that r
// doesn't want. It fills in c.files and c.tops.
func (c *stagedCheckpoint) unpack(ctx context.Context, r *Receiver, t *api.TaskStatus) (notes []note.Note, err error) {
	copied := &api.TaskStatus{
		ID:      t.ID,
		State:   tasks.StateDone,
		Outputs: []api.OutputStatus{{Name: ".", Type: api.TypeTree, Blob: t.Checkpoint.Blob, Size: t.Checkpoint.Size}},
	}

	dir := filepath.Join(c.root.Name(), c.arrived("."))
	to := New(Config{Agent: r.cfg.Agent, Purpose: decide.Fetching, Resumer: r.cfg.Resumer, Dir: dir})
	to.ledger = ledger.InMemory()

	notes, err = to.deliver(ctx, copied, Plan{})
	if err := cmp.Or(err, to.Sync()); err != nil {
		return notes, err
	}

	isDir := map[string]bool{}
	for _, f := range copied.Outputs { // the entries of the tree, each directory before its contents
		name := f.FullName()
		isDir[name] = f.Type == api.TypeDir
		local, err := filepath.Rel(dir, to.names.inDir(dir, name, isDir[name]))
		if err != nil {
			return notes, err
		}

		if !isDir[name] {
			r.tally.Made.Add(name)
		}

		switch {
		case isDir[name]:
			err = c.root.Chmod(c.arrived(local), fs.FileMode(f.Mode&0o777|0o700)) // so that it can be moved and removed
		case r.wants(name):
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

// has reports whether name exists in root. If Lstat fails for another reason, it assumes so.
func (c *stagedCheckpoint) has(name string) bool {
	_, err := c.root.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// mustStay reports whether the local file or directory called name must not be replaced by the
// checkpoint.
func (c *stagedCheckpoint) mustStay(name string) bool {
	if c.isBehindReturnedLink(name) {
		return true
	}

	here := fingerprint(c.root, name)
	holds := map[decide.Fact]bool{
		decide.Absent:      !c.has(name),
		decide.AsDelivered: here != "" && here == c.earlier[name],
		decide.AsArriving:  here != "" && here == fingerprint(c.root, c.arrived(name)),
	}
	return decide.Checkpoint(func(f decide.Fact) bool { return holds[f] }).Action != decide.Write
}

// isBehindReturnedLink reports whether one of name's parent directories is a symbolic link that
// came from a task.
func (c *stagedCheckpoint) isBehindReturnedLink(name string) bool {
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if st, err := c.root.Lstat(dir); err == nil && isReturnedLink(st) {
			return true
		}
	}
	return false
}

// moveIn moves the staged files to their final names. isWhole means that no pattern has filtered
// the checkpoint. In that case, moveIn also removes the entries of the previous checkpoint that the
// new one lacks, unless they were changed locally.
func (c *stagedCheckpoint) moveIn(isWhole bool) error {
	for name, written := range c.earlier {
		isOutdated := isWhole && !slices.Contains(c.tops, name)
		if isOutdated && written != "" && fingerprint(c.root, name) == written {
			if err := c.root.RemoveAll(name); err != nil {
				return err
			}
			delete(c.earlier, name)
		}
	}

	for _, name := range c.tops {
		if err := c.replace(c.arrived(name), name); err != nil {
			return err
		}
		c.earlier[name] = fingerprint(c.root, name)
	}
	return nil
}

// replace renames a file or directory, and removes whatever was at the new path before.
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

	c.moved = append(c.moved, filepath.Join(c.root.Name(), to))
	return c.root.RemoveAll(replaced)
}
