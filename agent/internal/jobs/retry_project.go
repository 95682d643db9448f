package jobs

import (
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

// newProject checks and stores the new copy of the project that came with a retry. It returns a
// task in which only the project, its parts and its findings are set, or nil if sent is nil.
func newProject(ctx context.Context, b Backend, sent *api.RetryProject) (*tasks.Task, error) {
	if sent == nil {
		return nil, nil
	}
	if sent.Project == nil {
		return nil, api.BadRequest("project.project is missing: expected the project from the preview, with a new sent_at")
	}

	t, err := api.ParseRetryFiles(api.RetryFiles{Inputs: sent.Parts})
	if err != nil {
		return nil, err
	}

	t.Project = sent.Project
	project.SetFindings(&t, sent.Findings)
	return &t, (&converter{ctx: ctx, b: b}).settle(&t)
}

// changeProject replaces t's project with the retry's new copy, if there is one. The new parts go
// where the old ones were, in the inputs of the task or of its setup.
func (c *retryChanges) changeProject(t *tasks.Task) error {
	if c.project == nil {
		return nil
	}
	if t.Project == nil {
		return api.BadRequest("the job has no project; hint: submit it again with one")
	}

	inputs := &t.Inputs
	if t.Setup != nil && slices.ContainsFunc(t.Setup.Inputs, project.IsPart) {
		inputs = &t.Setup.Inputs
	}

	*inputs = append(project.WithoutProject(*inputs), c.project.Inputs...)
	t.Project = c.project.Project
	project.SetFindings(t, project.FindingsOf(c.project))
	return nil
}
