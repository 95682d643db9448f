package mounts

import (
	"context"
	"errors"
	"net/http"

	"github.com/scagent/scagent/tasks"
)

// ProjectPath is the route that takes a Project, and returns a tasks.Mismatch.
const ProjectPath = "/scagent/v1/project-path"

// Project is a request that asks a worker whether a task would see its project at the same path as
// on the submitting host.
type Project struct {
	Project *tasks.Project `json:"project"`
	InImage bool           `json:"in_image,omitempty"`
}

func (q Project) validate() error {
	if q.Project == nil {
		return errors.New("expected a project")
	}

	sample := tasks.Task{Kind: tasks.Command, Shell: "true", Added: tasks.Added{Project: q.Project}}
	return sample.Validate()
}

// CheckProject returns why this node can't mount the project at the submitter's path, or the zero
// value if it can.
type CheckProject func(Project) tasks.Mismatch

// ServeHTTP runs the check for a master. The router has already verified that the caller may submit
// jobs.
func (check CheckProject) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer(w, r, Project.validate, check)
}

// AskProject returns the result of another node's CheckProject.
func AskProject(ctx context.Context, client *http.Client, node string, q Project) (tasks.Mismatch, error) {
	return ask(ctx, client, node, ProjectPath, q)
}
