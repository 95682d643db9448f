// Package label chooses the names by which a job's workers appear in printed output and in the
// paths of their result files.
package label

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Workers assigns labels to the workers of one job. A label is normally the worker's name. If two
// workers have the same name, the second one's label also includes its ID.
type Workers struct {
	tasks []api.SubmittedTask
	owner map[string]string // the ID of the first worker seen with each name
}

// NewWorkers returns the labels for a submitted job.
func NewWorkers(s *api.Submitted) *Workers {
	return &Workers{tasks: s.Tasks, owner: map[string]string{}}
}

// ForEvent returns the label for the task of an event, safe to print.
func (l *Workers) ForEvent(e *api.StreamEvent) string { return printable.Text(l.unescaped(e)) }

func (l *Workers) unescaped(e *api.StreamEvent) string {
	name, id := e.Worker, e.WorkerID
	if e.Result != nil && name == "" {
		name, id = e.Result.Worker, e.Result.WorkerID
	}

	if name == "" && e.Index >= 0 && e.Index < len(l.tasks) {
		name = l.tasks[e.Index].Worker
	}
	if name == "" {
		return fmt.Sprintf("task %d", e.Index+1)
	}
	return l.ForNode(name, id)
}

// ForNode returns the label of a node. The id may be empty if it is not known.
func (l *Workers) ForNode(name, id string) string {
	if id == "" {
		return name
	}
	if owner, ok := l.owner[name]; !ok {
		l.owner[name] = id
	} else if owner != id {
		return name + "-" + shortID(id)
	}
	return name
}

// Directory returns the name of the directory for the files of an event's task. The result is
// always a single, safe path element, whatever name the worker has chosen for itself.
func (l *Workers) Directory(e *api.StreamEvent) string {
	name := l.unescaped(e)
	isOneElement := name != ".." && !strings.ContainsAny(name, `/\`) && filepath.IsLocal(name)
	if !isOneElement || tasks.CheckName(name) != nil {
		return "worker-" + shortID(e.WorkerID)
	}
	return name
}

// shortID returns the beginning of a node's id, safe to print.
func shortID(id string) string { return printable.Text(id[:min(8, len(id))]) }
