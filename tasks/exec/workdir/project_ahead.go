package workdir

import (
	"cmp"
	"context"
	"io"
	"path"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
	"golang.org/x/sync/errgroup"
)

// Unpacking many small files takes seconds, and so does downloading them over a slow link. To overlap
// the two, a project's first attempt unpacks the files into a cached directory as they arrive. It
// then gets that directory like any later attempt.

const (
	// maxKnownProjects limits how many projects Projects.isFirstUse remembers.
	maxKnownProjects = 4096

	// aheadDelay is how long the download must have taken before the unpacking begins.
	aheadDelay = 200 * time.Millisecond

	// maxOpenings is how many trees of a project are downloaded at once.
	maxOpenings = 4
)

// holdProject downloads an attempt's project, and keeps it in the cache until release is called. It is
// needed again when the attempt ends, and the master may be unreachable by then.
func (c *Config) holdProject(ctx context.Context, a *execution.Attempt, isShown bool) (release func(), err error) {
	// Other attempts wouldn't get the directory, or might find a better one.
	mayUseDirectory := c.Follow != nil && isShown && !hasEnvironment(a.Task) && a.Task.Callee == nil
	if parts := partsOf(a.Task); !mayUseDirectory || len(parts) != 1 || !filetree.IsTreeName(parts[0].Blob) || !c.Projects.isFirstUse(c.keyOfCaches(a)) {
		return holdSentTrees(ctx, a)
	}

	following, stop := context.WithCancel(ctx)
	defer stop()

	unpacked := make(chan struct{})
	ahead := time.AfterFunc(aheadDelay, func() {
		defer close(unpacked)
		c.layOut(following, c.withArrivingProject(a)) // if an error persists, the attempt itself will report it
	})

	if release, err = holdSentTrees(ctx, a); err != nil {
		stop()
	}
	if !ahead.Stop() {
		<-unpacked
	}
	return release, err
}

// holdSentTrees downloads the parts of an attempt's project, its other trees and its loose files.
func holdSentTrees(ctx context.Context, a *execution.Attempt) (release func(), err error) {
	contents := partsOf(a.Task)
	for _, layer := range sentLayers(a.Task) {
		if layer.Tree != nil {
			contents = append(contents, layer.Tree)
		}
	}
	for _, in := range looseFilesOf(a.Task) {
		contents = append(contents, &in.Content)
	}

	held := make([]io.ReadCloser, len(contents))
	release = func() {
		for _, content := range held {
			if content != nil {
				content.Close()
			}
		}
	}

	openings, running := errgroup.WithContext(ctx)
	openings.SetLimit(maxOpenings)
	for i := 0; i < len(contents) && running.Err() == nil; i++ {
		openings.Go(func() (err error) {
			if held[i], err = openContent(ctx, a, contents[i], projectContents); err == nil {
				label(held[i], "a part of "+path.Base(a.Task.Project.Path))
			}
			return err
		})
	}

	if err := cmp.Or(openings.Wait(), context.Cause(ctx)); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// isFirstUse reports whether this is the first call for a project. ps may be nil.
func (ps *Projects) isFirstUse(key string) bool {
	if ps == nil {
		return false
	}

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

// withArrivingProject returns a copy of the attempt, for the same owner, whose only input is the
// project. It reads that while it is being downloaded.
func (c *Config) withArrivingProject(a *execution.Attempt) *execution.Attempt {
	t := a.Task
	parts := slices.DeleteFunc(slices.Clone(t.Inputs), func(in tasks.Input) bool { return !project.IsPart(in) })

	own := *a
	own.Task = &tasks.Task{Added: tasks.Added{Owner: t.Owner, By: t.By, Project: t.Project}, Inputs: parts}
	own.Open = func(ctx context.Context, part *tasks.Content) (io.ReadCloser, error) { return c.Follow(ctx, part.Blob) }
	return &own
}

// layOut unpacks an attempt's inputs into a directory, and leaves it idle in Config.Layouts, ready
// to be reused. It does nothing if that cache wouldn't keep the directory.
func (c *Config) layOut(ctx context.Context, a *execution.Attempt) error {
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
