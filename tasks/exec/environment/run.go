package environment

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/project"
)

// Source supplies the files with which an environment begins, such as the clone of a repository.
type Source struct {
	// Key identifies the files that Fill makes. It is a part of the environment's key.
	Key string
	// Label describes these files to people. It has no hash and no credential.
	Label string
	// Sub is the name of the directory that Fill makes. The setup and the tasks run in it, and have their inputs
	// and outputs there. HOME is the directory above it.
	Sub string
	// Step says what Fill does, for Attempt.Preparing: "clones the repository".
	Step string

	// Fill makes the directory Sub in d, which is empty, belongs to the task's user, and has the path at which
	// the tasks run. It runs on the host, also for a task with an image.
	//
	// Fill may outlive the attempt that brought it, so it must use only the ctx and the attempt that it is given.
	// All attempts that wait get process.Failure of its error.
	Fill func(ctx context.Context, a *tasks.Attempt, d *workdir.Dir) ([]Clone, error)

	// Update is called for each attempt, unless it is nil. It returns the source of a layer that brings the kept files
	// up to date, or the zero Source if they are current.
	Update func(ctx context.Context, a *tasks.Attempt, kept Kept) Source
}

// recipe says how an environment is built.
type recipe struct {
	source Source
	// belowCommit says that takeSource has removed the files of the source.
	belowCommit bool
	// attempt runs the setup. Its task has the line, the variables and the inputs of the setup.
	attempt tasks.Attempt

	image  *image          // nil: the host
	work   *workdir.Config // of the setup and the tasks
	shared bool            // attempts use the entry through mounts, so any number at the same time
}

// Run is workdir.Run for an attempt with a Setup or an Image. do may run any number of programs, one after
// the other, with copies of the spec.
func (c *Cache) Run(ctx context.Context, a *tasks.Attempt, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	return c.RunFrom(ctx, a, Source{}, do)
}

// RunFrom is Run in an environment that begins with the files of a source. The task needs no Setup.
// With Setup.WithoutCommit, the files of the source are laid on top of those of the setup.
func (c *Cache) RunFrom(ctx context.Context, a *tasks.Attempt, source Source, do func(*workdir.Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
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
		if a.Task.Callee == nil { // each call reports its own
			defer NoteMisses(img.View, a.Task, &out)
		}

		do = img.running(ctx, own, advisingEntrypoint(a.Task, do))
		r.image = img
		r.work = workInImage(r.work)
		r.work.Env = img.usableVariables(ctx, r.work.Env, a.Task.Mounts)
	}

	if r.image != nil && a.Task.Setup == nil && source.Fill == nil {
		return runInImage(ctx, own, r, do)
	}

	r.shared = c.mountsFiles(a.Task)

	own.Entering(tasks.PhaseSetup)
	var above []string
	var cloned *entry // has the files of the source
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

// takeSource removes the files of the source from r, and returns a recipe for these files alone. No program runs
// in that entry, so it serves all attempts at the same time, also without overlays.
func (r *recipe) takeSource() *recipe {
	alone := *r
	alone.attempt.Task = &tasks.Task{Kind: tasks.Command, Grace: r.attempt.Task.Grace}
	alone.shared = true
	alone.belowCommit = false

	r.source = Source{Sub: r.source.Sub}
	r.belowCommit = true
	return &alone
}

// runInImage runs an attempt that has an image, and no entry.
func runInImage(ctx context.Context, a *tasks.Attempt, r *recipe, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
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

// runInCopy runs an attempt in a copy of an entry that it has for itself. layers are the directories
// of the files, the lowest first.
func runInCopy(ctx context.Context, a *tasks.Attempt, r *recipe, e *entry, layers []string, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if err := e.clearTask(); err != nil {
		return process.Failure(ctx, err)
	}

	a.Preparing("is copying the setup's files")
	view := workdir.View{Path: e.task(), Sub: r.source.Sub, Below: layers, InputList: e.inputList()}
	return workdir.RunIn(ctx, r.work, a, view, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		a.Preparing("")
		return d.WithWarnings(do(d, s))
	})
}

// useDirAsTask lets a directory appear at sandbox.TaskDir. A project has brought a Box already.
func useDirAsTask(s *process.Spec, dir string) {
	s.Box = cmp.Or(s.Box, &sandbox.Box{})
	s.Box.Dir = dir
}

// runInMountedCopy runs an attempt with a project in a copy of a shared entry. Unlike an overlay, a copy can serve the next
// attempt, and lets every agent rename directories.
func runInMountedCopy(ctx context.Context, a *tasks.Attempt, r *recipe, e *entry, layers []string, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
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

// runInOverlay runs an attempt in an overlay on an entry, and in its image if it has one. layers is as in runInCopy.
func runInOverlay(ctx context.Context, a *tasks.Attempt, r *recipe, e *entry, layers []string, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if err := os.MkdirAll(e.task(), 0o700); err != nil {
		return process.Failure(ctx, fmt.Errorf("mount point of the setup: %w", err))
	}

	box := &sandbox.Box{Dir: e.task()}
	view := workdir.View{Shown: e.task(), Sub: r.source.Sub, Merged: box.Merged, InputList: e.inputList(), Unmount: box.Close}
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

// split returns the attempt with only the inputs that are laid on top, and the recipe of its environment.
func split(a *tasks.Attempt, source Source) (*tasks.Attempt, *recipe) {
	own := *a
	if own.Entering == nil {
		own.Entering = func(tasks.Phase) {}
	}
	if own.Preparing == nil {
		own.Preparing = func(string) {}
	}

	setup := &tasks.Task{Kind: tasks.Command, Grace: a.Task.Grace}
	if a.Task.Setup != nil {
		apart := workdir.SetupApart(a.Task)
		own.Task = &apart

		setup.Shell = apart.Setup.Line
		setup.Inputs = apart.Setup.Inputs
		setup.Tree = apart.Setup.Tree
		setup.Project = apart.Project
		setup.Mounts = apart.Mounts
		setup.SecretEnv = apart.SecretEnv
		setup.Env = maps.Clone(apart.Env)
		for _, name := range apart.Setup.TaskEnv {
			delete(setup.Env, name)
		}
	}

	r := &recipe{source: source, attempt: own}
	r.attempt.Task = setup
	r.attempt.Stdin = nil
	r.attempt.Timeout = setupTimeout(a)
	return &own, r
}
