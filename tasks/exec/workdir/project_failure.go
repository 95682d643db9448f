package workdir

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// appliesAlways reports whether a failed program's changes are returned as if it had succeeded
// (Task.Always).
func appliesAlways(t *tasks.Task, code tasks.Code) bool { return t.Always && hasExited(t, code) }

// hasExited reports whether a program has failed by its own choice: a command with an exit status,
// or a function call with an exception.
func hasExited(t *tasks.Task, code tasks.Code) bool {
	return code == tasks.Exit || code == tasks.Failed && t.Callee != nil
}

// collectFunc collects the outputs of an attempt, as Dir.Collect does.
type collectFunc func(context.Context, *execution.Attempt) (Collected, error)

// afterFailure returns a copy of the attempt with the output patterns that apply after the program
// has failed. Temporary outputs are never collected then. In a project, only Task.OutputsAlways
// applies, unless wantsAll asks for all changes.
func afterFailure(a *execution.Attempt, wantsAll bool) *execution.Attempt {
	t := *a.Task
	t.OutputsTemp = nil

	switch {
	case t.Project == nil:
	case !wantsAll:
		t.Outputs = t.OutputsAlways
		t.OutputsAlways = nil
	case len(t.Outputs) == 0: // a missing match must not hold back the other changes
		t.OutputsAlways = nil
	}

	failed := *a
	failed.Task = &t
	return &failed
}

// keepChanges packs a project's changes into the output project.KeptChanges, if the program changed
// something and then failed or was stopped. If that fails, the output only contains the error, so
// that the program's own failure remains the outcome.
func (d *Dir) keepChanges(ctx context.Context, a *execution.Attempt, code tasks.Code, collect collectFunc) Collected {
	if !project.KeepsChanges(a.Task) || appliesAlways(a.Task, code) {
		return Collected{}
	}

	switch {
	case hasExited(a.Task, code), code == tasks.Signalled:
	case code == tasks.Timeout, code == tasks.Cancelled: // ctx has ended too
		if !wantsSavedFiles(ctx, a) {
			return Collected{}
		}

		var cancel context.CancelFunc
		ctx, cancel = untilKilled(ctx, a)
		defer cancel()
	default:
		return Collected{}
	}

	// A user who has pressed Ctrl-C needn't wait while the changes are packed and downloaded.
	if code == tasks.Cancelled && !hasResults(a.Task, code) && a.Waiting != nil {
		d.beforeKeeping = func() { a.Waiting(project.StoringStep) }
	}

	// Packing copies the files, so it may only use a part of the free space.
	d.keeping = &keeping{packedBytes: min(project.MaxKeptBytes, budget.FreeBytes(ctx)/4), always: a.Task.OutputsAlways}
	defer func() {
		d.keeping = nil
		d.beforeKeeping = nil
	}()

	got, err := collect(ctx, afterFailure(a, true))
	if err != nil && ctx.Err() == nil { // the disk is probably full
		if d.cfg.Projects != nil {
			d.cfg.Projects.ballast.drop()
		}
		d.keeping.packedBytes = 0
		got, err = collect(ctx, afterFailure(a, true))
	}
	if err != nil {
		lost := filetree.OnlyPartialNote(fmt.Sprintf("the task's changes couldn't be stored: %v", err))
		got.Files = []tasks.OutputFile{{Content: tasks.Content{Inline: lost}}}
	}

	for i := range got.Files {
		got.Files[i].Name = project.KeptChanges
		got.Files[i].Mode = 0o600
	}
	return got
}

// keeping tells Collect how to pack the output project.KeptChanges.
type keeping struct {
	packedBytes int64    // limits the size of the tree
	always      []string // Task.OutputsAlways, which are collected afterwards
}

// chooseLeftovers selects the largest changed files to stay on the worker, until the rest fit in
// the tree.
func (c *collector) chooseLeftovers() {
	const headBytes = 64 // size of an entry's header, without the name

	free := c.dir.keeping.packedBytes
	for _, f := range c.formers {
		free -= 2*headBytes + int64(len(f.Name))
	}

	type file struct {
		name string
		size int64
	}
	var files []file
	for _, it := range c.items {
		free -= headBytes + int64(len(it.name))
		if st, err := c.stat(it.name); err == nil && st.Mode().IsRegular() && st.Size() > 0 {
			files = append(files, file{it.name, st.Size()})
		}
	}

	slices.SortStableFunc(files, func(a, b file) int { return cmp.Compare(a.size, b.size) })
	c.isTooLarge = map[string]bool{}
	for _, f := range files {
		if free -= f.size; free < 0 {
			c.isTooLarge[f.name] = true
		}
	}
}

// omitsContent reports whether the tree of a failed task's changes lists item i without its
// content. It adds the item to c.leftovers, unless the task returns the file anyway.
func (c *collector) omitsContent(i int, st fs.FileInfo) bool {
	name := c.items[i].name
	if !c.isTooLarge[name] {
		return false
	}

	if slices.ContainsFunc(c.dir.keeping.always, func(pattern string) bool { return filetree.Selects(pattern, name) }) {
		return c.staysApart(name, st) // otherwise it is returned inside another tree
	}
	c.leftovers = append(c.leftovers, i)
	return true
}

// keepTreeOfChanges passes the staged tree of a failed task's changes to a.Keep. It moves a copy of
// the tree, and the files that the tree omits, into the worker's cache. Errors in that are ignored,
// because whoever fetches the changes is told which files are missing.
func (c *collector) keepTreeOfChanges(staged string) (tasks.Content, error) {
	if err := c.makeStage(); err != nil {
		return tasks.Content{}, err
	}

	spare := filepath.Join(c.stage, "tree")
	if err := c.parent.Link(staged, spare); err != nil {
		c.copyStaged(staged, spare)
	}

	tree, err := c.a.Keep(c.pathOf(staged))
	isAllInResult := tree.Blob == "" && len(c.leftovers) == 0
	if err != nil || isAllInResult || c.a.Leave == nil {
		return tree, err
	}

	left, err := c.a.Leave(c.pathOf(spare), project.KeptChanges)
	if err != nil || left.Size != tree.Len() {
		return tree, nil
	}
	c.out.Temp = []tasks.OutputFile{{Name: project.KeptChanges, Mode: 0o600, Content: left}}

	for _, i := range c.leftovers {
		name := c.items[i].name
		if c.ctx.Err() == nil && name != project.KeptChanges {
			c.keepFile(&tasks.OutputFile{Name: name}, i, func(path string) (tasks.Content, error) { return c.a.Leave(path, name) })
		}
	}
	return tree, nil
}
