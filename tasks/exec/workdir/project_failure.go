package workdir

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// appliesAlways reports whether a failed program's changes are returned as if it had succeeded
// (Task.Always).
func appliesAlways(t *tasks.Task, code tasks.Code) bool { return t.Always && code == tasks.Exit }

// afterFailure returns a copy of the attempt with the output patterns that apply after the program
// has failed. Temporary outputs are never collected then. In a project, only Task.OutputsAlways
// applies, unless wantsAll asks for all changes.
func afterFailure(a *tasks.Attempt, wantsAll bool) *tasks.Attempt {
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
// something and then failed or was stopped. It ignores errors, which only lose the changes, so that
// the program's own failure remains the outcome.
func (d *Dir) keepChanges(ctx context.Context, a *tasks.Attempt, code tasks.Code) []tasks.OutputFile {
	if !project.KeepsChanges(a.Task) || appliesAlways(a.Task, code) {
		return nil
	}

	switch code {
	case tasks.Exit, tasks.Signalled:
	case tasks.Timeout, tasks.Cancelled: // ctx has ended too
		if !wantsSavedFiles(ctx, a) {
			return nil
		}

		var cancel context.CancelFunc
		ctx, cancel = untilKilled(ctx, a)
		defer cancel()
	default:
		return nil
	}

	// A user who has pressed Ctrl-C needn't wait while the changes are packed and downloaded.
	if code == tasks.Cancelled && !hasResults(a.Task, code) && a.Waiting != nil {
		d.beforeKeeping = func() { a.Waiting(project.StoringStep) }
	}

	d.keepsChanges = true
	defer func() {
		d.keepsChanges = false
		d.beforeKeeping = nil
	}()

	got, _ := d.Collect(ctx, afterFailure(a, true))
	for i := range got.Files {
		got.Files[i].Name = project.KeptChanges
		got.Files[i].Mode = 0o600
	}
	return got.Files
}

// limitKeptChanges drops the largest changed files until the rest fit in project.MaxKeptBytes, and
// records a note that lists the largest of the dropped files.
func (c *collector) limitKeptChanges() {
	const headBytes = 64 // size of an entry's header, without the name

	sizes := map[string]int64{}
	for _, it := range c.items {
		sizes[it.name] = headBytes + int64(len(it.name))
		if st, err := c.stat(it.name); err == nil && st.Mode().IsRegular() {
			sizes[it.name] += st.Size()
		}
	}

	left := int64(project.MaxKeptBytes)
	for _, f := range c.formers {
		left -= 2*headBytes + int64(len(f.Name))
	}

	bySize := slices.SortedStableFunc(slices.Values(c.items), func(a, b item) int { return cmp.Compare(sizes[a.name], sizes[b.name]) })
	var dropped []string
	for _, it := range bySize {
		if left -= sizes[it.name]; left < 0 {
			delete(sizes, it.name)
			dropped = append(dropped, it.name)
		}
	}
	if len(dropped) == 0 {
		return
	}

	slices.Reverse(dropped)
	c.out.Incomplete = true
	c.droppedChanges = describeDropped(c.a.Task.Project, dropped)
	c.items = slices.DeleteFunc(c.items, func(it item) bool { return sizes[it.name] == 0 })
}

// describeDropped returns the note about the files that didn't fit in project.MaxKeptBytes. names
// must list the largest file first.
func describeDropped(p *tasks.Project, names []string) string {
	var list filetree.NameList
	for _, name := range names {
		list.Add(name)
	}

	// Patterns on the command line are relative to the directory in which the task starts.
	pattern, err := filepath.Rel(cmp.Or(p.Start, "."), names[0])
	if err != nil {
		pattern = names[0]
	}

	return fmt.Sprintf("%s %s stored, because a job keeps only %s of the changes of failed tasks; "+
		"hint: next time, list the files that you need, as in: -out-always %.200q",
		list, tasks.Plural(list.Count, "wasn't", "weren't"), humanize.IBytes(project.MaxKeptBytes), filepath.ToSlash(pattern))
}
