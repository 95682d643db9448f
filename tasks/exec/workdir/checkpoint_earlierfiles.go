package workdir

import (
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/carried"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// earlierFiles stores the outputs of a task's earlier attempts, in a directory next to the work
// directory.
type earlierFiles struct {
	parent *os.Root // nil if there are no earlier files
	name   string   // the directory's name in parent
	files  checkpointFiles
	made   madeFiles
}

// inherit restores the results that were saved with a checkpoint: it unpacks the earlier attempts'
// files and replays their printed output. blobs are the opened blobs of r.Blobs.
func (d *Dir) inherit(ctx context.Context, r *tasks.CheckpointResults, blobs []io.Reader) error {
	c := d.carrier
	c.inherited = *r

	if len(r.Layers) > 0 {
		if err := d.unpackLayers(ctx, r.Layers, blobs); err != nil {
			return err
		}
	}

	if r.Work != c.work { // a retry has corrected the task
		c.inherited.Outdated = carried.Names(c.earlier.made.names())
	}

	if r.Output.Bytes == nil {
		return nil
	}
	return c.saver.ReplayOutput(ctx, blobs[len(r.Layers)])
}

func (d *Dir) unpackLayers(ctx context.Context, contents []tasks.Content, trees []io.Reader) (err error) {
	e := &d.carrier.earlier
	e.name = filepath.Base(d.base) + ".earlier"
	e.made = madeFiles{}

	if e.parent, _, err = d.openParent(); err != nil {
		return err
	}
	if err := e.parent.Mkdir(e.name, 0o700); err != nil {
		return err
	}
	if e.files.root, err = e.parent.OpenRoot(e.name); err != nil {
		return err
	}

	for i, content := range contents {
		budget.EnsureFree(ctx, content.Size)
		files, err := e.unpack(ctx, trees[i])
		if err != nil {
			return err
		}

		maps.Copy(e.made, files)
		d.carrier.layers = append(d.carrier.layers, layer{content, files})
	}

	user := d.cfg.User
	if user == nil {
		return nil
	}

	e.files.user = d.user
	return give(e.files.root, int(user.UID), int(user.GID))
}

// unpack adds a layer, and returns its files.
func (e *earlierFiles) unpack(ctx context.Context, r io.Reader) (madeFiles, error) {
	var names []string
	u := filetree.NewUnpacker(e.files.root)
	u.Replace = true
	u.Outside = true // links that point outside are left for the collector to check
	u.Each = func(entry *filetree.Entry) {
		names = append(names, entry.Name)
		if entry.Mode.IsDir() { // keep it writable, because later layers add to it
			entry.Mode |= 0o700
		}
	}

	unpackErr := u.Unpack(ctx, r, ".")
	finishErr := u.Finish()
	if err := cmp.Or(unpackErr, finishErr); err != nil {
		return nil, err
	}
	awaitForks()

	files := madeFiles{}
	for _, name := range names {
		state, err := e.files.state(name)
		if err != nil {
			return nil, err
		}
		files[name] = madeFile{state, &e.files}
	}
	return files, nil
}

func (c *carrier) close() {
	e := &c.earlier
	if e.files.root != nil {
		e.files.root.Close()
	}

	if e.parent != nil {
		taskfs.RemoveIn(e.parent, e.name) // anything left is removed when the agent next starts
		e.parent.Close()
	}
}

func (e *earlierFiles) hasMatch(pattern string) bool {
	for name := range e.made {
		if filetree.Matches(pattern, name) {
			return true
		}
	}
	return false
}

// besides returns the earlier files that haven't been replaced by a complete file of this attempt.
func (e *earlierFiles) besides(own ownFiles) madeFiles {
	rest := madeFiles{}
	for name, f := range e.made {
		if !own.hides(name) {
			rest[name] = f
		}
	}
	return rest
}

func (o *ownFiles) hides(name string) bool {
	for at := name; at != "."; at = path.Dir(at) {
		if f, exists := o.complete[at]; exists && (at == name || !f.Mode.IsDir()) {
			return true
		}
	}
	return false
}

// addEarlierFiles moves the outputs of earlier attempts into root, which is d's directory. They
// never replace this attempt's own files, only inputs that it hasn't changed.
func (d *Dir) addEarlierFiles(ctx context.Context, root *os.Root) error {
	c := d.carrier
	if c == nil || c.earlier.parent == nil {
		return nil
	}

	e := &c.earlier
	for name, f := range e.besides(c.final) {
		if !f.Mode.IsDir() && !slices.Contains(c.final.unfinished, name) {
			root.Remove(filepath.FromSlash(name)) // most do not exist
		}
	}

	work, err := filepath.Rel(e.parent.Name(), d.path)
	if err != nil {
		return err
	}

	move := func(name string) error {
		if _, err := root.Lstat(filepath.FromSlash(name)); err == nil {
			return nil
		}
		return e.parent.Rename(filepath.Join(e.name, name), filepath.Join(work, name))
	}

	u := &underlay{ctx: ctx, to: root, user: d.cfg.User, patterns: c.patterns, move: move}
	return u.copyRoot(e.files.root)
}
