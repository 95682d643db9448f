package api

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
)

// ParseRequest parses the body of POST /v1/tasks strictly: unknown and duplicate fields are errors.
// It returns the task, with all contents from the body, in r.Task. It checks only the form of
// the request, and doesn't validate the task.
func ParseRequest(body []byte) (r SubmitRequest, err error) {
	var b submitBody
	if err := Unmarshal(body, &b); err != nil {
		return r, err
	}

	r.Target = b.Target
	r.Options = b.Options
	*r.Task.Task(), err = b.Task.task()
	return r, err
}

// ParseBatchTask parses one line of POST /v1/batches, as strictly as ParseRequest. If the line is
// well-formed, the result includes its index even if the task is invalid.
func ParseBatchTask(line []byte) (t BatchTask, err error) {
	var b batchBody
	if err := Unmarshal(line, &b); err != nil {
		return t, err
	}

	t.Index = b.Index
	t.Unsent = b.Unsent
	*t.Task(), err = b.task()
	return t, err
}

// ParseRetryFiles converts files to a task in which only Inputs and Tree are set.
func ParseRetryFiles(files RetryFiles) (tasks.Task, error) {
	body := taskBody{Inputs: files.Inputs, TreeBase64: files.TreeBase64, TreeBlob: files.TreeBlob}
	return body.task()
}

// BadTask returns an error that wraps tasks.ErrBadTask.
func BadTask(format string, a ...any) error {
	return fmt.Errorf("%w: %s", tasks.ErrBadTask, fmt.Sprintf(format, a...))
}
