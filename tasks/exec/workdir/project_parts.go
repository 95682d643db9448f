package workdir

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// projectContents is how error messages refer to the parts of a project.
const projectContents = "the project"

// coverage is the set of names that a task's other inputs occupy, overriding the project's files.
// The value is true for a directory.
type coverage map[string]bool

func (c coverage) add(name string, isDir bool) {
	if c == nil {
		return
	}

	c[name] = isDir
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		c[dir] = true
	}
}

// covers reports whether an entry of the project is overridden by another input, and so must be
// skipped. Two directories with the same name are merged instead.
func (c coverage) covers(e *filetree.Entry) bool {
	if len(c) == 0 {
		return false
	}
	if _, isTaken := c[e.Name]; isTaken && !e.Mode.IsDir() {
		return true
	}

	for name := e.Name; name != "."; name = path.Dir(name) {
		if isDir, isTaken := c[name]; isTaken && !isDir {
			return true
		}
	}
	return false
}

// unpackParts unpacks the project's entries that the directory lacks. Call it after the task's
// other inputs have been placed.
func (d *Dir) unpackParts(ctx context.Context, a *execution.Attempt, u *filetree.Unpacker, parts []*tasks.Content, taken coverage) error {
	if len(parts) == 0 {
		return nil
	}
	defer awaitForks()

	u.Only = func(e *filetree.Entry) bool { return d.layout.lacks(e.Name) && !taken.covers(e) }
	if times := taskTimesOf(ctx); times.hasPlan() {
		u.TimeOf = times.of
	}
	u.Each = func(e *filetree.Entry) {
		if !e.Mode.IsDir() {
			d.noteInput(e.Name)
		}
	}

	for i, part := range parts {
		var missing []filetree.Extent
		missingBytes := part.Len()
		if l := d.layout; l.isKept() {
			if missing, missingBytes = l.dir.Missing(l.parts[i]); missing == nil {
				continue
			}
		}
		budget.EnsureFree(ctx, missingBytes)

		if err := unpackPart(ctx, a, u, part, missing); err != nil {
			return err
		}
	}
	return nil
}

// unpackPart unpacks the given extents of one part of a project, or the whole part if only is nil.
func unpackPart(ctx context.Context, a *execution.Attempt, u *filetree.Unpacker, part *tasks.Content, only []filetree.Extent) error {
	r, err := openContent(ctx, a, part, projectContents)
	if err != nil {
		return err
	}
	defer r.Close()

	err = u.Unpack(ctx, extract(r, only), ".")
	return cmp.Or(context.Cause(ctx), treeError(err))
}

// extract returns a reader for the given extents of a tree, or for the whole tree if only is nil.
func extract(from io.Reader, only []filetree.Extent) io.Reader {
	if only == nil {
		return from
	}
	return filetree.Extract(from, only)
}

func listPart(ctx context.Context, a *execution.Attempt, part *tasks.Content, sub string) (*laidout.List, error) {
	r, err := openContent(ctx, a, part, projectContents)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return laidout.ListTree(ctx, r, part, sub)
}

// listParts lists the entries of each part of the project, reusing the lists of earlier attempts
// where possible.
func (l *layout) listParts(ctx context.Context, c *Config, job laidout.Job, a *execution.Attempt) error {
	parts, _ := project.Divide(a.Task)
	times := taskTimesOf(ctx)

	for _, part := range parts {
		read := func() (*laidout.List, error) {
			list, err := listPart(ctx, a, part, l.sub)
			if err == nil {
				times.applyTo(list, l.sub)
			}
			return list, err
		}

		source := fmt.Sprint(laidout.ContentOf(part), "/", l.sub, times.versionOf(part))
		list, err := c.Layouts.List(job, source, read)
		if err != nil {
			return err
		}
		l.parts = append(l.parts, list)
		l.sharedSources = append(l.sharedSources, source)
	}
	return nil
}

// extentsOf returns the positions of the named entries in each of the task's own parts, as opposed
// to its setup's. It returns nil if the parts weren't listed.
func (l *layout) extentsOf(names []string) (byPart [][]filetree.Extent) {
	if !l.isKept() {
		return nil
	}

	inLayout := make([]string, len(names))
	for i, name := range names {
		inLayout[i] = path.Join(l.sub, name)
	}
	slices.SortFunc(inLayout, project.Compare)

	for _, list := range l.parts {
		byPart = append(byPart, list.Extents(inLayout, project.Compare))
	}
	return byPart
}
