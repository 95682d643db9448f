package schema

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
)

// freeFields are the objects of a submission in which the user chooses the names.
var freeFields = []string{"args", "env", "env_base64", "secret_env", "secret_env_base64", "places", "need", "metadata"}

// ParseRequest parses the body of POST /v1/tasks strictly: unknown and duplicate fields are
// errors. Task.Task has the task with all contents of the body. Only its form is checked.
func ParseRequest(body []byte) (r SubmitRequest, err error) {
	var b submitBody
	if err := Unmarshal(body, &b, freeFields...); err != nil {
		return r, err
	}

	r.Target = b.Target
	r.Options = b.Options
	r.Task.Task, err = b.Task.task()
	return r, err
}

// ParseBatchTask is ParseRequest for a line of POST /v1/batches. If the line is well-formed, the result has its
// index even if the task is invalid.
func ParseBatchTask(line []byte) (t BatchTask, err error) {
	var b batchBody
	if err := Unmarshal(line, &b, freeFields...); err != nil {
		return t, err
	}

	t.Index = b.Index
	t.Unsent = b.Unsent
	t.Task, err = b.task()
	return t, err
}

// ParseRetryFiles returns a task that has only the inputs and the tree of files.
func ParseRetryFiles(files RetryFiles) (tasks.Task, error) {
	body := taskBody{Inputs: files.Inputs, TreeBase64: files.TreeBase64, TreeBlob: files.TreeBlob}
	return body.task()
}

// BadTask returns an error that wraps tasks.ErrBadTask.
func BadTask(format string, a ...any) error {
	return fmt.Errorf("%w: %s", tasks.ErrBadTask, fmt.Sprintf(format, a...))
}
