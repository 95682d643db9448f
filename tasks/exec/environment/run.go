package environment

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/project"
)

// Source supplies the files with which an environment begins, such as the clone of a repository.
type Source struct {
	// Key identifies the files that Fill makes. It is a part of the environment's key.
	Key string
	// Label describes these files to people. It has no hash and no credential.
	Label string
	// Sub is the name of the directory that Fill creates. The setup and the tasks run in it, and
	// their inputs and outputs are relative to it. By default, HOME is its parent directory. If Sub
	// is empty, as for a clone in an image, Fill writes directly into its Dir.
	Sub string
	// Step says what Fill does, for Attempt.Preparing: "is cloning the repository".
	Step string

	// Fill creates the directory Sub in d. d is empty, belongs to the task's user, and is usually at
	// the path where the tasks will run. Fill runs on the host, even if the task has an image.
	//
	// Fill may outlive the attempt that started it, so it must use only the ctx and the attempt
	// that it is given. If it fails, the waiting attempts end with the process.Failure for its
	// error. They try again if the attempt that started Fill has gone, or had different secrets.
	Fill func(ctx context.Context, a *execution.Attempt, d *workdir.Dir) ([]Clone, error)

	// Update is optional, and is called for each attempt. It returns the Source of an extra layer
	// that brings the cached files up to date, or the zero Source if they are current.
	Update func(ctx context.Context, a *execution.Attempt, kept Kept) Source
}

// recipe says how an environment is built.
type recipe struct {
	source Source
	// belowCommit is true if takeSource has moved the source to a separate recipe, whose files are
	// layered on top of this one's.
	belowCommit bool
	// attempt runs the setup. Its task contains the setup's command, variables and inputs.
	attempt execution.Attempt
	owner   string // see workdir.OwnerOf

	image  *image          // nil if the setup and tasks run on the host
	work   *workdir.Config // used for both the setup and the tasks
	shared bool            // attempts mount the entry, so any number of them can use it at once
}

// Run prepares the environment of an attempt that has a Setup or an Image, and calls do in it, as
// workdir.Run does for other attempts. do may run any number of programs, one after another, using
// copies of the spec.
func (c *Cache) Run(ctx context.Context, a *execution.Attempt, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	return c.RunFrom(ctx, a, Source{}, do)
}

// RunFrom is like Run, but the environment starts with the files of source, and the task needn't
// have a Setup. With Setup.WithoutCommit, the source's files are instead layered on top of the
// setup's files.
func (c *Cache) RunFrom(ctx context.Context, a *execution.Attempt, source Source, do func(*workdir.Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	if workdir.RunsInProject(a.Task) {
		source.Sub = workdir.ProjectName
	}

	own, r := split(a, source)
	r.work = &c.cfg.Work
	remains := kept.Of(ctx, a)

	if a.Task.Image != nil {
		own.Entering(tasks.PhaseImage)
		img, err := c.openImage(ctx, own)
		if err != nil {
			return process.Failure(ctx, err)
		}
		defer func() { img.release(out, remains) }()
		if a.Task.Callee == nil { // function calls report their missed paths individually
			defer NoteMisses(img.View, a.Task, &out)
		}

		do = img.running(ctx, own, advisingEntrypoint(a.Task, do))
		r.image = img
		r.work = workInImage(r.work)
		r.work.Image = &imageWithMounts{ctx: ctx, image: img, mounts: a.Task.Mounts}
		r.work.Env = img.usableVariables(ctx, r.work.Env, a.Task.Mounts)
	}

	if r.image != nil && a.Task.Setup == nil && source.Fill == nil {
		return runInImage(ctx, own, r, do)
	}

	r.shared = c.mountsFiles(a.Task)

	own.Entering(tasks.PhaseSetup)
	var above []string
	var cloned *entry // the entry that contains the source's files
	if s := a.Task.Setup; s != nil && s.WithoutCommit && source.Fill != nil {
		top, err := c.acquire(ctx, own, r.takeSource())
		if err != nil {
			return process.Failure(ctx, err)
		}
		defer func() { top.release(out, remains) }()

		above = []string{top.files()}
		cloned = top
	}

	e, err := c.acquire(ctx, own, r)
	if err != nil {
		return process.Failure(ctx, err)
	}
	defer func() { e.release(out, remains) }()

	cloned = cmp.Or(cloned, e)
	update, err := c.acquireUpdate(ctx, own, *r, source, cloned)
	if err != nil {
		return process.Failure(ctx, err)
	}
	if update != nil {
		defer func() { update.release(out, remains) }()
		above = append(above, update.files())
	}

	differing, err := c.differingInputs(ctx, r, e, cloned)
	if err != nil {
		return process.Failure(ctx, err)
	}
	do = e.warnBefore(r, differing, do)

	layers := append([]string{e.files()}, above...)
	if r.shared && a.Task.Project != nil {
		return runInMountedCopy(ctx, own, r, e, layers, do)
	}
	if r.shared {
		own.Preparing("")
		return runInOverlay(ctx, own, r, e, layers, do)
	}
	return runInCopy(ctx, own, r, e, layers, do)
}

// mountsFiles reports whether a task gets its files by a mount, so that it can share an entry.
func (c *Cache) mountsFiles(t *tasks.Task) bool {
	switch {
	case t.Image != nil:
		return true
	case t.Project != nil:
		return workdir.ShowsProject(t)
	}
	return c.cfg.Overlays() && !wantsCopy(t)
}

// takeSource removes the source from r, and returns a separate recipe for just the source's files.
// No program runs in that recipe's entry, so all attempts can share it, even without overlays.
func (r *recipe) takeSource() *recipe {
	alone := *r
	alone.attempt.Task = &tasks.Task{Kind: tasks.Command, Added: tasks.Added{Grace: r.attempt.Task.Grace}}
	alone.shared = true
	alone.belowCommit = false

	r.source = Source{Sub: r.source.Sub}
	r.belowCommit = true
	return &alone
}

// runInImage runs an attempt that has an image but no setup or source, and therefore needs no
// entry.
func runInImage(ctx context.Context, a *execution.Attempt, r *recipe, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	a.Preparing("")
	return workdir.RunIn(ctx, r.work, a, workdir.View{Shown: sandbox.TaskDir, Sub: r.source.Sub}, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		useDirAsTask(s, d.Base())
		if !workdir.ShowsProject(a.Task) { // RunIn closes the Box of a project
			defer kept.Of(ctx, a).CleanUp(s.Box.Close)
		}

		r.image.enter(a, d, s)
		return do(d, s)
	})
}

// runInCopy runs an attempt in a copy of the files of e, which the attempt uses exclusively. layers
// lists the directories to copy, lowest layer first.
func runInCopy(ctx context.Context, a *execution.Attempt, r *recipe, e *entry, layers []string, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if err := e.clearTask(); err != nil {
		return process.Failure(ctx, err)
	}

	view := workdir.View{Path: e.task(), Sub: r.source.Sub, Below: layers, InputList: e.inputList()}
	if stable := workdir.StablePathOf(ctx); stable != "" {
		if err := os.Symlink(stable, e.task()); err != nil { // the setup's files may contain its path
			return process.Failure(ctx, fmt.Errorf("path of the setup: %w", err))
		}
		defer kept.Of(ctx, a).CleanUp(func() { os.Remove(e.task()) }) // if this fails, clearTask removes it
		view.Path = stable
	}

	a.Preparing("is copying the setup's files")
	return workdir.RunIn(ctx, r.work, a, view, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		a.Preparing("")
		return d.WithWarnings(do(d, s))
	})
}

// useDirAsTask makes dir appear at sandbox.TaskDir. It creates s.Box unless it exists already, as
// it does for a task with a project.
func useDirAsTask(s *process.Spec, dir string) {
	s.Box = cmp.Or(s.Box, &sandbox.Box{})
	s.Box.Dir = dir
}

// runInMountedCopy runs an attempt that has a project. It copies the files of the shared entry e
// and mounts the copy. Unlike an overlay, a copy can be reused by the next attempt, and directories
// in it can be renamed whatever user the agent runs as.
func runInMountedCopy(ctx context.Context, a *execution.Attempt, r *recipe, e *entry, layers []string, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if err := os.MkdirAll(e.task(), 0o700); err != nil {
		return process.Failure(ctx, fmt.Errorf("mount point of the setup: %w", err))
	}

	view := workdir.View{Shown: e.task(), Sub: r.source.Sub, Below: layers}
	if r.image != nil {
		view.Shown = sandbox.TaskDir
	}

	packages := filepath.Join(e.files(), project.Environment)
	if info, err := os.Lstat(packages); err == nil && info.IsDir() && r.image == nil && a.Task.Callee != nil {
		view.Mounted = project.Environment
	}

	a.Preparing("is copying the setup's files")
	return workdir.RunIn(ctx, r.work, a, view, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		a.Preparing("")
		if view.Mounted != "" {
			s.Box.Project.Shared = packages
		}
		if r.image != nil {
			useDirAsTask(s, d.Base())
			r.image.enter(a, d, s)
			s.Box.Image.Layers = append(s.Box.Image.Layers, e.rootLayer())
		}
		return d.WithWarnings(do(d, s))
	})
}

// runInOverlay runs an attempt in an overlay mount on the entry e, and inside its image if it has
// one. layers lists the overlay's lower directories, lowest first.
func runInOverlay(ctx context.Context, a *execution.Attempt, r *recipe, e *entry, layers []string, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if err := os.MkdirAll(e.task(), 0o700); err != nil {
		return process.Failure(ctx, fmt.Errorf("mount point of the setup: %w", err))
	}

	box := &sandbox.Box{Dir: e.task()}
	view := workdir.View{Shown: e.task(), Sub: r.source.Sub, Merged: box.Merged, InputList: e.inputList(), Unmount: box.Close, Lower: layers}
	if r.image != nil {
		view.Shown = sandbox.TaskDir
	}

	return workdir.RunIn(ctx, r.work, a, view, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		box.Overlay = &sandbox.Overlay{Lower: layers, Upper: d.Base(), Work: filepath.Join(d.Scratch(), "overlay")}
		s.Box = box

		if r.image != nil {
			r.image.enter(a, d, s)
		}
		if r.image != nil && a.Task.Setup != nil {
			box.Image.Layers = append(box.Image.Layers, e.rootLayer())
		}

		watch := WatchOverlay(s)
		s.Stdout = watch.Tee(s.Stdout)
		s.Stderr = watch.Tee(s.Stderr)

		out := watch.Explain(a.Task, do(d, s))
		return d.WithWarnings(out)
	})
}

// split separates a task from its setup. It returns a copy of the attempt that has only the task's
// own inputs, and the recipe for building its environment.
func split(a *execution.Attempt, source Source) (*execution.Attempt, *recipe) {
	own := *a
	if own.Entering == nil {
		own.Entering = func(tasks.Phase) {}
	}
	if own.Preparing == nil {
		own.Preparing = func(string) {}
	}

	setup := &tasks.Task{Kind: tasks.Command, Added: tasks.Added{Grace: a.Task.Grace}}
	if a.Task.Setup != nil {
		apart := workdir.SetupApart(a.Task)
		own.Task = &apart

		setup.Shell = apart.Setup.Line
		setup.Inputs = apart.Setup.Inputs
		setup.Tree = apart.Setup.Tree
		setup.Project = apart.Project
		outside.CopyWorkTree(setup, &apart)
		setup.Mounts = apart.Mounts
		setup.SecretEnv = apart.SecretEnv
		setup.Env = maps.Clone(apart.Env)
		for _, name := range apart.Setup.TaskEnv {
			delete(setup.Env, name)
		}
	}

	r := &recipe{source: source, attempt: own, owner: workdir.OwnerOf(a)}
	r.attempt.Task = setup
	r.attempt.Stdin = nil
	r.attempt.Timeout = setupTimeout(a)
	return &own, r
}
