package environment

import (
	"context"
	"maps"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// Source supplies the files with which an environment begins, such as the clone of a repository.
type Source struct {
	// Key identifies the files that Fill makes. It is a part of the environment's key.
	Key string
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
	Fill func(ctx context.Context, a *tasks.Attempt, d *workdir.Dir) error
}

// recipe says how an environment is built.
type recipe struct {
	source Source
	// attempt runs the setup. Its task has the line, the variables and the inputs of the setup.
	attempt tasks.Attempt
}

// Run is workdir.Run for an attempt with a Setup or an Image. do may run any number of programs, one after
// the other, with copies of the spec.
func (c *Cache) Run(ctx context.Context, a *tasks.Attempt, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	return c.RunFrom(ctx, a, Source{}, do)
}

// RunFrom is Run in an environment that begins with the files of a source. The task needs no Setup.
func (c *Cache) RunFrom(ctx context.Context, a *tasks.Attempt, source Source, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if a.Task.Image != nil {
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: "this worker runs no images"}
	}

	c.loaded.Do(c.load)
	own, r := split(a, source)

	e, err := c.acquire(ctx, own, r)
	if err != nil {
		return process.Failure(ctx, err)
	}
	defer c.release(e)

	if err := e.clearTask(); err != nil {
		return process.Failure(ctx, err)
	}

	view := workdir.View{Path: e.task(), Sub: source.Sub, Below: e.files(), InputList: e.inputList()}
	return workdir.RunIn(ctx, &c.cfg.Work, own, view, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		own.Preparing("")
		return do(d, s)
	})
}

// split returns the attempt with only the inputs that are laid on top, and the recipe of its environment.
func split(a *tasks.Attempt, source Source) (*tasks.Attempt, *recipe) {
	own := *a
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
		setup.Env = maps.Clone(apart.Env)
		for _, name := range apart.Setup.TaskEnv {
			delete(setup.Env, name)
		}
	}

	r := &recipe{source: source, attempt: own}
	r.attempt.Task = setup
	r.attempt.Stdin = nil
	return &own, r
}
