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

// projectUse says how far a worker has got with a project.
type projectUse uint8

const (
	isNew projectUse = iota
	isArriving
	hasArrived
)

// holdProject is holdSentTrees with the settings that suit the worker's history with the project.
func (c *Config) holdProject(ctx context.Context, a *tasks.Attempt, isShown bool) (release func(), err error) {
	if c.Projects == nil {
		return holdSentTrees(ctx, a, maxOpenings, nil)
	}

	key := c.keyOfCaches(a)
	use := c.Projects.noteUse(key, isArriving)
	if use == hasArrived {
		return holdSentTrees(ctx, a, maxOpenings, nil)
	}

	// Any other attempt would not find the directory, or may find a better one.
	var layOut func(parts int) error
	if use == isNew && isShown && !hasEnvironment(a.Task) && a.Task.Callee == nil {
		layOut = func(parts int) error { return c.layOut(ctx, withFirstParts(a, parts)) }
	}

	release, err = holdSentTrees(ctx, a, firstOpenings, layOut)
	if err == nil {
		c.Projects.noteUse(key, hasArrived)
	}
	return release, err
}

// noteUse records progress with a project, and returns the state before.
func (ps *Projects) noteUse(key string, now projectUse) (before projectUse) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	before = ps.used[key]
	if before == isNew && len(ps.used) >= maxKnownProjects {
		clear(ps.used)
	}
	ps.used[key] = max(before, now)
	return before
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
	view := View{Sub: ProjectName, isAhead: true}
	d, err := createView(c, a, view)
	if err != nil {
		return err
	}
	defer d.removeView() // the agent removes any rest with its root

	if d.layout, err = c.takeLayout(ctx, a, &view); err != nil || !d.layout.isKept() {
		d.layout.abandon()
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
