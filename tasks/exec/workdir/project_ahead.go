package workdir

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

// Unpacking many small files takes seconds, and so does a slow link. To do both at once, the first attempt of a project lays out
// the parts that have arrived, as if they were an earlier version. Its own directory then lacks only the last parts.

// maxKnownProjects bounds the memory of Projects.noteUse.
const maxKnownProjects = 4096

// layOutAhead returns the argument of holdSentTrees. It is nil if the attempt would not find the directory, or may find a better one.
func (c *Config) layOutAhead(ctx context.Context, a *tasks.Attempt, isShown bool) func(parts int) error {
	if !isShown || hasEnvironment(a.Task) || a.Task.Callee != nil {
		return nil
	}
	if isFirst := c.Projects.noteUse(c.keyOfCaches(a)); !isFirst {
		return nil
	}
	return func(parts int) error { return c.layOut(ctx, withFirstParts(a, parts)) }
}

// noteUse records that an attempt of a project has begun.
func (ps *Projects) noteUse(key string) (isFirst bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	if ps.used[key] {
		return false
	}
	if len(ps.used) >= maxKnownProjects {
		clear(ps.used)
	}
	ps.used[key] = true
	return true
}

// withFirstParts returns an attempt of the same owner, with no inputs but at most so many parts.
func withFirstParts(a *tasks.Attempt, count int) *tasks.Attempt {
	t := a.Task
	parts := slices.DeleteFunc(slices.Clone(t.Inputs), func(in tasks.Input) bool { return !project.IsPart(in) })

	own := *a
	own.Task = &tasks.Task{Owner: t.Owner, By: t.By, Project: t.Project, Inputs: parts[:min(count, len(parts))]}
	return &own
}

// layOut leaves an idle directory with the inputs of an attempt in Config.Layouts, if that keeps it.
func (c *Config) layOut(ctx context.Context, a *tasks.Attempt) error {
	view := View{Sub: ProjectName}
	d, err := createView(c, a, view)
	if err != nil {
		return err
	}
	defer d.removeView() // the agent removes any rest with its root

	if d.layout, err = c.takeLayout(ctx, a, &view); err != nil || !d.layout.isKept() {
		return err
	}

	if err = d.makeView(); err == nil {
		err = d.Place(ctx, a)
	}
	if err != nil {
		d.layout.abandon()
		return err
	}

	d.layout.dir.Return(ctx)
	return nil
}
