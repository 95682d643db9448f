package workdir

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

// appliesAlways reports whether the changes of a failed program return like those of a success.
func appliesAlways(t *tasks.Task, code tasks.Code) bool { return t.Always && code == tasks.Exit }

// afterFailure returns the attempt with the patterns that count for a failed program. That is no recipe for temporary
// files. In a project, only Task.OutputsAlways counts, unless all changes are wanted.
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

// keepChanges returns project.KeptChanges if a program has failed and has changed something. Its failure stays the
// outcome, so an error only loses the changes.
func (d *Dir) keepChanges(ctx context.Context, a *tasks.Attempt, code tasks.Code) []tasks.OutputFile {
	if !project.KeepsChanges(a.Task) || appliesAlways(a.Task, code) {
		return nil
	}

	switch {
	case code == tasks.Exit, code == tasks.Signalled:
	case code == tasks.Timeout && wantsSavedFiles(ctx, a): // ctx has ended too
		var cancel context.CancelFunc
		ctx, cancel = untilKilled(ctx, a)
		defer cancel()
	default:
		return nil
	}

	d.keepsChanges = true
	defer func() { d.keepsChanges = false }()

	got, _ := d.Collect(ctx, afterFailure(a, true))
	for i := range got.Files {
		got.Files[i].Name = project.KeptChanges
		got.Files[i].Mode = 0o600
	}
	return got.Files
}

// limitKeptChanges leaves the smallest files, up to project.MaxKeptBytes.
func (c *collector) limitKeptChanges() {
	const headBytes = 64 // without the name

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
	for _, it := range bySize {
		if left -= sizes[it.name]; left < 0 {
			delete(sizes, it.name)
			c.out.Incomplete = true
		}
	}
	c.items = slices.DeleteFunc(c.items, func(it item) bool { return sizes[it.name] == 0 })
}
