package worker

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
)

// withKin returns the context for downloading the input c. If c is a part or a loose file of t's
// project, the context lets the download reuse files from earlier versions of the project and from
// their results.
func withKin(ctx context.Context, t *tasks.Task, c *tasks.Content) context.Context {
	if t.Project == nil {
		return ctx
	}

	var parts []string
	for _, part := range project.AllParts(t) {
		parts = append(parts, part.Blob)
	}
	kin := blob.Kin{Family: project.Family(t), Siblings: parts}
	for _, in := range project.LooseFiles(t.Inputs) {
		kin.Siblings = append(kin.Siblings, in.Blob)
		if in.Blob == c.Blob {
			kin.Name = in.Name
		}
	}

	if !slices.Contains(kin.Siblings, c.Blob) {
		return ctx
	}
	return blob.WithKin(ctx, kin)
}

// kinOf returns withKin bound to t, in the form that package prefetch expects.
func kinOf(t *tasks.Task) func(context.Context, *tasks.Content) context.Context {
	return func(ctx context.Context, c *tasks.Content) context.Context { return withKin(ctx, t, c) }
}

// relateResults registers the result files of a project task with the blob store, so that
// downloading the project's next version, which will contain these files, can reuse them.
func (w *Worker) relateResults(t *tasks.Task, files []tasks.OutputFile) {
	if t.Project == nil || w.cfg.Relate == nil {
		return
	}

	for i := range files {
		if f := &files[i]; f.Blob != "" {
			w.cfg.Relate(project.Family(t), blob.Member{Hash: f.Blob, Name: project.ResultName(f)})
		}
	}
}
