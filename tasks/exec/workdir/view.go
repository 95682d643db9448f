package workdir

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Environments runs the attempts that have a Setup or an Image, as Run does for other attempts.
// Package environment implements it.
type Environments interface {
	Run(ctx context.Context, a *execution.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome
}

func runInEnvironment(ctx context.Context, cfg *Config, a *execution.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if cfg.Environments == nil {
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: "this worker doesn't support setups or images"}
	}
	return cfg.Environments.Run(ctx, a, do)
}

// SetupApart returns a copy of t in which the setup's inputs are separate from the task's. If they
// weren't already, all inputs are moved to the setup. The result's own inputs are only the ones
// that go on top of the setup's files. t must have a Setup.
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

// View describes a work directory that combines prepared files, such as a setup's, with an
// attempt's inputs on top. An input replaces a prepared file or link with the same name, and so
// does an input's parent directory. Two directories with the same name are merged. So no input is
// ever written through a prepared link.
type View struct {
	// Path is the directory to create. Its parent must belong to the agent. If Path is empty, a new
	// directory below Config.Root is used.
	Path string
	// Shown is the path at which programs see the directory, and is their HOME. It defaults to the
	// directory's real path.
	Shown string
	// Sub is the name of the subdirectory that contains the inputs and outputs. If it is empty,
	// they are in the directory itself.
	Sub string

	// Below lists the directories from which the prepared files are copied. Later directories
	// override earlier ones.
	Below []string
	// Mounted is the name of a directory in Below that stays empty, because the caller mounts it. It may be empty.
	Mounted string
	// Merged is set, in place of Path and Below, if the caller mounts the directory as the upper layer of an overlay.
	// It returns a path to the overlay as the last program left it, or "" if none has run.
	Merged func() string
	// Unmount is called before the directory is removed. It is set together with Merged.
	Unmount func()
	// Lower lists the lower directories of that overlay.
	Lower []string

	// Keep leaves the directory in place after the attempt, so that other views can list it in
	// Below.
	Keep bool
	// InputList is the path of a file that lists the inputs from which the prepared files were
	// built. RunIn writes it if Keep is set, and otherwise reads it.
	InputList string

	isStable bool // Path is a stable path, on which the directory's contents don't depend
	isPlain  bool // no setup or image needs the scratch directory for anything but TMPDIR
	isAhead  bool // the directory is only being filled ahead of its attempt
}

// The names in the scratch directory of a view.
const (
	upperName   = "task"
	outputsName = "outputs"
)

// view is a View in use.
type view struct {
	View
	scratch *Dir           // contains TMPDIR
	project *tasks.Project // may be nil

	setupInputs placedInputs // the contents of InputList, or nil until it is read
	inputNames  []string     // returned by Dir.InputNames
	warnings    []string     // recorded by Dir.Warn
	moved       []string     // the outputs that were moved out of the overlay's upper layer
}

// RunIn runs an attempt as Run does, but in the directory that v describes. It ignores the task's
// Setup and Image.
func RunIn(ctx context.Context, cfg *Config, a *execution.Attempt, v View, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	var spare *Dir
	if s := cfg.Spares; s != nil && v.isPlain && leavesNoDirectory(a.Task) {
		spare = s.lend()
		defer s.done()
	}

	d, err := createView(cfg, a, v, spare)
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

// createView returns the work directory of a view, which does not exist yet. If scratch is nil, it
// makes the scratch directory. Otherwise scratch comes from Spares.
func createView(cfg *Config, a *execution.Attempt, v View, scratch *Dir) (_ *Dir, err error) {
	if scratch != nil { // it must stay unchanged, so the work directory can't be in it
		v.Path = cmp.Or(v.Path, scratch.path+"-"+rand.Text()[:10])
	} else if scratch, err = Create(cfg.Root, a); err != nil {
		return nil, err
	}
	scratch.useShortcut(cfg.Shortcut)

	base := cmp.Or(v.Path, filepath.Join(scratch.path, upperName))
	v.Shown = cmp.Or(v.Shown, base)
	return &Dir{
		path: filepath.Join(base, v.Sub),
		base: base,
		cfg:  cfg,
		link: scratch.link,
		view: &view{View: v, scratch: scratch, project: a.Task.Project},
	}, nil
}

// makeView makes the work directory, and lets the task's user reach TMPDIR.
func (d *Dir) makeView() error {
	if u := d.cfg.User; u != nil && d.view.scratch.spare == nil {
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
	return os.Mkdir(d.path, filetree.ParentMode)
}

// Scratch returns a directory that belongs to the agent and is removed along with the view. Call it
// only on a Dir that RunIn created.
func (d *Dir) Scratch() string { return d.view.scratch.path }

// ImageScratch returns the directory for sandbox.Image.Scratch, which is inside Scratch.
func (d *Dir) ImageScratch() string { return filepath.Join(d.Scratch(), "image") }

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
		if err := d.layout.home.Complete(base, d.layout.dir.Lacks); err != nil {
			return internal("work directory", err)
		}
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

// copyBelow copies the prepared files into the directory, except where an input already has the
// name.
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
	if d.view.scratch.spare == nil {
		os.Remove(d.link) // fails if the directory has no link
	}
	if unmount := d.view.Unmount; unmount != nil {
		unmount()
	}

	var err error
	if v := d.view; v.Path != "" && !v.Keep {
		err = taskfs.RemoveAll(v.Path)
	}
	return errors.Join(err, d.view.scratch.Remove())
}

// leaveOverlay moves or copies the outputs out of an overlay into a plain directory, and makes d
// refer to that directory. They can then be collected as usual. It does nothing without an overlay.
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
	c := &underlay{ctx: ctx, to: root, user: d.cfg.User, patterns: outputs.Collected(t), move: move}
	if err := c.copyFrom(merged + "/" + cmp.Or(v.Sub, ".")); err != nil {
		return cmp.Or(context.Cause(ctx), internal("collect outputs", err))
	}
	return nil
}
