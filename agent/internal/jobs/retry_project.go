package jobs

import (
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

// newProject checks and stores the parts of a request. It returns a task with only the project and its parts, or nil for nil.
func newProject(ctx context.Context, b Backend, sent *schema.RetryProject) (*tasks.Task, error) {
	if sent == nil {
		return nil, nil
	}
	if sent.Project == nil {
		return nil, schema.BadRequest("project.project is missing: expected the project from the preview, with a new sent_at")
	}

	t, err := schema.ParseRetryFiles(schema.RetryFiles{Inputs: sent.Parts})
	if err != nil {
		return nil, err
	}

	t.Project = sent.Project
	return &t, (&converter{ctx: ctx, b: b}).settle(&t)
}

// changeProject gives a task the new parts, where it had the old ones.
func (c *retryChanges) changeProject(t *tasks.Task) error {
	if c.project == nil {
		return nil
	}
	if t.Project == nil {
		return schema.BadRequest("the job has no project; hint: submit it again with one")
	}

	inputs := &t.Inputs
	if t.Setup != nil && slices.ContainsFunc(t.Setup.Inputs, project.IsPart) {
		inputs = &t.Setup.Inputs
	}

	*inputs = append(slices.DeleteFunc(slices.Clone(*inputs), project.IsPart), c.project.Inputs...)
	t.Project = c.project.Project
	return nil
}
