package workdir

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/store/tree"
)

// Environments runs attempts that have a Setup or an Image, as Run does for others. Package environment has it.
type Environments interface {
	Run(ctx context.Context, a *tasks.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome
}

func runInEnvironment(ctx context.Context, cfg *Config, a *tasks.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if cfg.Environments == nil {
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: "this worker doesn't support setups or images"}
	}
	return cfg.Environments.Run(ctx, a, do)
}

// SetupApart returns a copy of t, which has a Setup, in which the setup has files of its own. The
// inputs of the result are only those that are laid on top.
func SetupApart(t *tasks.Task) tasks.Task {
	own := *t
	if t.Setup.Apart {
		return own
	}

	setup := *t.Setup
	setup.Apart = true
	setup.Inputs = t.Inputs
	setup.Tree = t.Tree

	own.Setup = &setup
	own.Inputs = nil
	own.Tree = nil
	return own
}

// View describes a directory that shows prepared files below the inputs of an attempt. An input replaces a
// prepared file or link of the same name, and so does a directory above an input. Two directories are merged.
// So no input is written through a prepared link.
type View struct {
	// Path is the directory to make. Its parent belongs to the agent. Empty: a new one below Config.Root.
	Path string
	// Shown is the path at which programs see the directory, and their HOME. Default: the directory's own path.
	Shown string
	// Sub is the name of the directory in it that has the inputs and outputs. Empty: the directory itself.
	Sub string

	// Below has the directories of the prepared files, which are copied. A later one covers the earlier ones.
	Below []string
	// Mounted is the name of a directory in Below that stays empty, because the caller mounts it. It may be empty.
	Mounted string
	// Merged is set, in place of Path and Below, if the caller mounts the directory as the upper layer of an overlay.
	// It returns a path to the overlay as the last program left it, or "" if none has run.
	Merged func() string
	// Unmount is called before the directory is removed. It is set together with Merged.
	Unmount func()

	// Keep leaves the directory in place, so that it can be Below of other views.
	Keep bool
	// InputList is a file with the inputs that the prepared files began with. RunIn writes it with Keep, and reads it otherwise.
	InputList string

	isAhead bool // the directory is only laid out ahead of its attempt, which is not worth a wait for disk space
}

// The names in the scratch directory of a view.
const (
	upperName   = "task"
	outputsName = "outputs"
)

// view is a View in use.
type view struct {
	View
	scratch *Dir           // has TMPDIR
	project *tasks.Project // may be nil

	setupInputs placedInputs // of InputList; nil: it is not read yet
	inputNames  []string     // see Dir.InputNames
	warnings    []string     // see Dir.Warn
	moved       []string     // the outputs that have left the upper layer
}

// RunIn is Run in a View. It ignores the task's Setup and Image.
func RunIn(ctx context.Context, cfg *Config, a *tasks.Attempt, v View, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	d, err := createView(cfg, a, v)
	if err != nil {
		return unready(ctx, err)
	}

	defer cleanUp(kept.Of(ctx, a), d.removeView, &out)

	if d.layout, err = cfg.takeLayout(ctx, a, &v); err != nil {
		return unready(ctx, err)
	}
	if err := d.makeView(); err != nil {
		d.layout.abandon()
		return unready(ctx, internal("work directory", err))
	}
	return d.run(ctx, a, do)
}

// createView makes the scratch directory of a view, and returns the work directory, which does not exist yet.
func createView(cfg *Config, a *tasks.Attempt, v View) (*Dir, error) {
	scratch, err := Create(cfg.Root, a)
	if err != nil {
		return nil, err
	}

	base := cmp.Or(v.Path, filepath.Join(scratch.path, upperName))
	v.Shown = cmp.Or(v.Shown, base)
	return &Dir{
		path: filepath.Join(base, v.Sub),
		base: base,
		cfg:  cfg,
		link: cfg.Shortcut.link(scratch.base, ""),
		view: &view{View: v, scratch: scratch, project: a.Task.Project},
	}, nil
}

// makeView makes the work directory, and lets the task's user reach TMPDIR.
func (d *Dir) makeView() error {
	if u := d.cfg.User; u != nil {
		if err := os.Chown(d.Tmp(), int(u.UID), int(u.GID)); err != nil {
			return err
		}
		if err := os.Chmod(d.Scratch(), 0o711); err != nil {
			return err
		}
	}

	if err := d.layout.mkdir(d.base); err != nil {
		return err
	}
	if d.view.Sub == "" || !d.layout.lacks(".") {
		return nil
	}
	return os.Mkdir(d.path, tree.ParentMode)
}

// Scratch returns a directory of the agent that is removed with the view. It is only for a Dir of RunIn.
func (d *Dir) Scratch() string { return d.view.scratch.path }

func (d *Dir) isOfSetup() bool { return d.view != nil && d.view.Keep }

// Base returns the path of the directory that View.Path describes.
func (d *Dir) Base() string { return d.base }

// completeView adds the prepared files to the inputs, and gives the directory to the task's user.
func (d *Dir) completeView(ctx context.Context) error {
	v := d.view
	if v.Keep && v.InputList != "" {
		if err := writeInputList(v.InputList, d.placed); err != nil {
			return internal("work directory", err)
		}
	}

	base, err := os.OpenRoot(d.base)
	if err != nil {
		return internal("work directory", err)
	}
	defer base.Close()

	if err := d.copyBelow(ctx, base); err != nil {
		return cmp.Or(context.Cause(ctx), internal("copy the setup's files", err))
	}
	if d.layout.isKept() {
		return d.seal()
	}

	u := d.cfg.User
	if u == nil {
		return nil
	}

	uid := int(u.UID)
	if err := give(base, uid, int(u.GID)); err != nil {
		return internal("give the work directory to another user", err)
	}
	d.user = &uid
	return nil
}

// copyBelow copies the prepared files whose names are free.
func (d *Dir) copyBelow(ctx context.Context, base *os.Root) error {
	if !d.layout.lacksBelow() {
		return nil
	}

	for _, dir := range slices.Backward(d.view.Below) {
		c := &underlay{ctx: ctx, to: base, user: d.cfg.User, emptied: d.view.Mounted}
		if err := c.copyFrom(dir); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dir) removeView() error {
	d.Close()
	os.Remove(d.link) // fails if the directory has no link
	if unmount := d.view.Unmount; unmount != nil {
		unmount()
	}

	var err error
	if v := d.view; v.Path != "" && !v.Keep {
		err = RemoveAll(v.Path)
	}
	return errors.Join(err, d.view.scratch.Remove())
}

// leaveOverlay brings the outputs from an overlay to a plain directory, which replaces d. The outputs are then
// collected as in a copy.
func (d *Dir) leaveOverlay(ctx context.Context, t *tasks.Task) error {
	v := d.view
	if v == nil || v.Merged == nil {
		return nil
	}

	merged := v.Merged()
	if merged == "" { // no program has run
		return nil
	}

	scratch, err := v.scratch.open()
	if err != nil {
		return err
	}
	if err := scratch.Mkdir(outputsName, 0o700); err != nil {
		return internal("collect outputs", err)
	}

	d.Close()
	d.base = filepath.Join(d.Scratch(), outputsName)
	d.path = d.base
	root, err := d.open()
	if err != nil {
		return err
	}

	// Files that the task has written are in the upper layer, from where they can move.
	move := func(name string) error {
		err := scratch.Rename(filepath.Join(upperName, v.Sub, name), filepath.Join(outputsName, name))
		if err == nil && t.KeepFailed > 0 {
			v.moved = append(v.moved, name)
		}
		return err
	}
	c := &underlay{ctx: ctx, to: root, user: d.cfg.User, patterns: t.CollectedOutputs(), move: move}
	if err := c.copyFrom(merged + "/" + cmp.Or(v.Sub, ".")); err != nil {
		return cmp.Or(context.Cause(ctx), internal("collect outputs", err))
	}
	return nil
}
