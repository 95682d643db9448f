package workdir

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

// Unpacking many small files takes seconds, and so does downloading them over a slow link. To
// overlap the two, a project's first attempt unpacks the parts that are already downloaded into a
// cached directory, as if they were an earlier version of the project. When the attempt then gets
// that directory, only the last parts are missing.

// maxKnownProjects limits how many projects Projects.noteUse remembers.
const maxKnownProjects = 4096

// projectUse says whether a worker has started or finished downloading a project.
type projectUse uint8

const (
	isNew projectUse = iota
	isArriving
	hasArrived
)

// holdProject downloads an attempt's project, and keeps it in the cache until release is called. If
// the project is new to this worker, it downloads fewer parts at a time, and may unpack them as
// they arrive.
func (c *Config) holdProject(ctx context.Context, a *tasks.Attempt, isShown bool) (release func(), err error) {
	if c.Projects == nil {
		return holdSentTrees(ctx, a, maxOpenings, nil)
	}

	key := c.keyOfCaches(a)
	use := c.Projects.noteUse(key, isArriving)
	if use == hasArrived {
		return holdSentTrees(ctx, a, maxOpenings, nil)
	}

	// Unpack ahead only in this case. Other attempts wouldn't get that directory, or might find a
	// better one.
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

// withFirstParts returns a copy of the attempt, for the same owner, whose only inputs are the first
// count parts of the project.
func withFirstParts(a *tasks.Attempt, count int) *tasks.Attempt {
	t := a.Task
	parts := slices.DeleteFunc(slices.Clone(t.Inputs), func(in tasks.Input) bool { return !project.IsPart(in) })

	own := *a
	own.Task = &tasks.Task{Added: tasks.Added{Owner: t.Owner, By: t.By, Project: t.Project}, Inputs: parts[:min(count, len(parts))]}
	return &own
}

// layOut unpacks an attempt's inputs into a directory, and leaves it idle in Config.Layouts, ready
// to be reused. It does nothing if that cache wouldn't keep the directory.
func (c *Config) layOut(ctx context.Context, a *tasks.Attempt) error {
	view := View{Sub: ProjectName, isAhead: true}
	d, err := createView(c, a, view, nil)
	if err != nil {
		return err
	}
	defer d.removeView() // anything left is removed along with the root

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
