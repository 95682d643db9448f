package submit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/original"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxTaskFileBytes is the size of the largest file for -task.
const maxTaskFileBytes = 64 << 20

// readTaskFile reads the file of -task. It has one of these forms:
//
//	{"task": …, "target": …, "options": …}   the body of POST /v1/tasks
//	{"kind": …}                              only the task of that body
//	{"type": …}                              a task object of strongloop/supercluster
func (o *Options) readTaskFile(path string, stdin io.Reader, r *api.SubmitRequest) error {
	var b []byte
	var err error
	if path == "-" {
		b, err = text.Read(stdin, "standard input", maxTaskFileBytes)
	} else {
		b, err = text.ReadFile(path, maxTaskFileBytes)
	}
	if err != nil {
		return fmt.Errorf("-task: %w", err)
	}

	var form struct {
		Task json.RawMessage `json:"task"`
		Kind *string         `json:"kind"`
		Type *string         `json:"type"`
	}
	if err := json.Unmarshal(b, &form); err != nil {
		return fmt.Errorf("-task: %s: %w", path, atLine(b, err))
	}

	switch {
	case form.Task != nil:
		*r, err = api.ParseRequest(b)
	case form.Kind != nil:
		*r, err = api.ParseRequest(slices.Concat([]byte(`{"task":`), b, []byte("}")))
	case form.Type != nil:
		*r.Task.Task(), err = o.originalTask(b, filepath.Dir(path))
	default:
		err = errors.New(`expected an object with "task" or "kind", or with "type" for a supercluster task`)
	}
	if err != nil {
		return fmt.Errorf("-task: %s: %v", path, err) // not wrapped, or an unknown field would get the hint to upgrade
	}
	return nil
}

// originalTask converts a task object of strongloop/supercluster. Names of files in it are relative to dir.
func (o *Options) originalTask(b []byte, dir string) (tasks.Task, error) {
	var file string
	t, err := original.Task(b, func(name string) (tasks.Content, error) {
		file = name
		if !filepath.IsAbs(name) {
			file = filepath.Join(dir, name)
		}
		return tasks.Content{}, nil
	})

	if err == nil && file != "" {
		o.taskScript = file
	}
	return t, err
}

// atLine rewords an error from encoding/json for the user. For a syntax error, it adds the line
// number in b.
func atLine(b []byte, err error) error {
	if line, syntax := text.JSONSyntax(b); syntax != nil {
		return fmt.Errorf("invalid JSON at line %d: %w", line, syntax)
	}
	return text.JSONError(b, err, "the file")
}
