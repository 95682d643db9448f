package workdir

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/homecache"
	"github.com/scagent/scagent/tasks/execution"
)

const tmpName = ".tmp"

// Dir is the work directory of one attempt. One goroutine at a time may call its
// methods.
type Dir struct {
	path string
	base string        // the directory that was created: path or, after Sub or with View.Sub, its ancestor
	root *os.Root      // path as an os.Root; opened on first use, or at once by Sub
	user *int          // the uid that Give made the owner, or nil for the agent's user
	ran  *process.Spec // the program that Run has run, or nil
	cfg  *Config       // the Config that Run was called with
	link string        // the shortcut that points to base or to a view's scratch directory, or ""

	carrier    *carrier         // nil unless the task has a checkpoint
	placed     placedInputs     // the inputs' original state, recorded by Place
	layout     *layout          // may be nil
	covered    coverage         // in a project, the names that other inputs occupy; set by Place
	parts      []*tasks.Content // the project parts that the directory started with
	baseline   *projectBaseline // nil unless changes to a project are returned
	caches     *homecache.Links // may be nil
	cacheFiles string           // the files of the cache entry that the task uses; may be empty
	view       *view            // set if RunIn created the directory; may be nil
	ofCall     bool             // the Dir receives one call's inputs, in a Resident's directory
	unlisted   string           // a name at the top that a topWalk skips; may be empty

	missingVariables string // for tasks.Cause

	keeping       *keeping // set while Collect is packing the output project.KeptChanges
	beforeKeeping func()   // called once Collect has found changes to pack; may be nil

	spare        *spare // nil unless the directory was lent by Spares
	hasElsewhere bool   // Elsewhere was called
	hasFailed    bool   // the program failed; set by CollectInto
}

// Create makes the work directory of an attempt below root, and root itself if it
// does not exist. Every user may pass through root, and only the agent's may list
// it, so that Give can give a directory in it to another user.
func Create(root string, a *execution.Attempt) (*Dir, error) { return create(root, a, nil) }

// noConfig is the Config of a new Dir. Nobody changes it.
var noConfig Config

func create(root string, a *execution.Attempt, l *layout) (*Dir, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, internal("work directory", err)
	}

	path := filepath.Join(root, a.ID.String()+"-"+strconv.Itoa(int(a.N)))
	d := &Dir{path: path, base: path, cfg: &noConfig, layout: l}
	err = d.make()

	if errors.Is(err, fs.ErrNotExist) {
		if err = taskfs.MakeRoot(root); err == nil {
			err = d.make()
		}
	}

	if errors.Is(err, fs.ErrExist) { // a dead agent has left it, or another agent uses root
		d.path += "-" + rand.Text()[:10]
		d.base = d.path
		err = d.make()
	}

	if err != nil {
		return nil, internal("work directory", err)
	}
	return d, nil
}

// make makes the directory, which must not exist, and the one for TMPDIR.
func (d *Dir) make() error {
	if err := d.layout.mkdir(d.path); err != nil || !d.layout.lacks(tmpName) {
		return err
	}

	err := os.Mkdir(d.Tmp(), 0o700)
	if err != nil {
		os.Remove(d.path)
	}
	return err
}

// Path returns the absolute path of the directory.
func (d *Dir) Path() string { return d.path }

// Shown returns the path at which programs see the directory. It differs from Path only in an overlay,
// an image or a project.
func (d *Dir) Shown() string {
	if v := d.view; v != nil && v.project != nil && v.project.Path != "" {
		return v.project.Path
	}
	if d.view != nil {
		return filepath.Join(d.view.Shown, d.view.Sub)
	}
	return d.path
}

// Home returns the path for HOME.
func (d *Dir) Home() string {
	if d.view != nil {
		return d.view.Shown
	}
	return d.base
}

// Tmp returns the path of the directory for TMPDIR.
func (d *Dir) Tmp() string {
	if d.view != nil {
		return d.view.scratch.Tmp()
	}
	return filepath.Join(d.base, tmpName)
}

// shortTmp returns the value of TMPDIR.
func (d *Dir) shortTmp() string {
	if d.link == "" {
		return d.Tmp()
	}
	return filepath.Join(d.link, tmpName)
}

// Sub returns a directory inside d, which replaces d as the work directory. HOME and
// TMPDIR stay where they are. Sub must be called before a process of the task
// runs. The caller closes the result, and removes d.
func (d *Dir) Sub(name string) (*Dir, error) {
	sub := &Dir{
		path: filepath.Join(d.path, name),
		base: d.base,
		user: d.user,
		cfg:  d.cfg,
		link: d.link,
	}
	root, err := d.open()
	if err != nil {
		return nil, err
	}

	if sub.root, err = root.OpenRoot(name); err != nil {
		return nil, internal("work directory", err)
	}
	return sub, nil
}

// Close closes the files that d has open. It removes nothing.
func (d *Dir) Close() {
	if d.root != nil {
		d.root.Close()
		d.root = nil
	}
}

// open returns the directory as an os.Root.
func (d *Dir) open() (*os.Root, error) {
	if d.root == nil {
		root, err := os.OpenRoot(d.path)
		if err != nil {
			return nil, internal("work directory", err)
		}
		d.root = root
	}
	return d.root, nil
}

// openParent opens the directory of all work directories, and returns the path of d
// in it. It is an error if the task has put something else in the place of d.
func (d *Dir) openParent() (parent *os.Root, work string, err error) {
	root, err := d.open()
	if err != nil {
		return nil, "", err
	}

	above := filepath.Dir(d.base)
	if parent, err = os.OpenRoot(above); err != nil {
		return nil, "", internal("work directory", err)
	}

	work, relErr := filepath.Rel(above, d.path)
	opened, err := root.Stat(".")
	there, thereErr := parent.Lstat(work)
	if err = cmp.Or(relErr, err, thereErr); err == nil && !os.SameFile(opened, there) {
		err = errors.New("it was moved away")
	}
	if err != nil {
		parent.Close()
		return nil, "", internal("work directory", err)
	}
	return parent, work, nil
}

// Give makes another user the owner of the directory and of everything in it.
// Only root can.
func (d *Dir) Give(uid, gid int) error {
	root, err := d.open()
	if err != nil {
		return err
	}
	if err := give(root, uid, gid); err != nil {
		return internal("give the work directory to another user", err)
	}
	d.user = &uid
	return nil
}

func give(dir *os.Root, uid, gid int) error {
	entries, err := readDir(dir, ".")
	if err != nil {
		return err
	}
	if err := dir.Lchown(".", uid, gid); err != nil {
		return err
	}

	for _, e := range entries {
		if !e.IsDir() {
			if err := dir.Lchown(e.Name(), uid, gid); err != nil {
				return err
			}
			continue
		}

		sub, err := dir.OpenRoot(e.Name())
		if err != nil {
			return err
		}
		err = give(sub, uid, gid)
		sub.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// CheckDir checks Task.Dir, an absolute path. It returns an error with the code BadInput if a command
// cannot run in that directory on this machine.
func CheckDir(dir string) error {
	if !filepath.IsAbs(dir) { // it may be an absolute path on another operating system
		return process.BadInput("%s isn't an absolute path on this worker (%s); hint: use -where with facts.os to choose other workers", dir, runtime.GOOS)
	}

	st, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return process.BadInput("directory %s doesn't exist on this worker", dir)
	case err != nil:
		return process.BadInput("can't use directory %s: %v", dir, err)
	case !st.IsDir():
		return process.BadInput("%s isn't a directory on this worker", dir)
	}
	return nil
}
