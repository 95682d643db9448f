package schema

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// ListRequest is the body of POST /v1/runs/{id}/list. It has all tasks that the client of a batch is going to add, so that a
// retry can run those that never came.
type ListRequest struct {
	Count int `json:"count"`
	// Blob has a line for each task as in a batch, with its index, compressed by gzip. See WithoutCommon.
	Blob string `json:"blob"`
	// Common is the JSON of a task. It has the parts that the lines omit.
	Common json.RawMessage `json:"common"`
}

// WithoutCommon returns t without its large and secret parts, which all tasks of a list share.
func WithoutCommon(t, common *tasks.Task) tasks.Task {
	own := WithCommon(t, &tasks.Task{})
	own.Inputs = own.Inputs[len(common.Inputs):]
	return own
}

// WithCommon is the reverse of WithoutCommon.
func WithCommon(own, common *tasks.Task) tasks.Task {
	t := *own
	t.Inputs = slices.Concat(common.Inputs, own.Inputs)
	t.Tree = common.Tree
	t.Content = common.Content
	t.Stdin = common.Stdin
	t.Source = common.Source
	t.Setup = common.Setup
	t.Image = common.Image
	t.SecretEnv = maps.Clone(common.SecretEnv)
	return t
}

// DraftFiles has what a tasks.Draft lacks, or the reason why the client cannot send it.
type DraftFiles struct {
	Files     *RetryFiles `json:"files,omitempty"`
	StdinBlob string      `json:"stdin_blob,omitempty"` // absent for an empty file
	OwnInputs []string    `json:"own_inputs,omitempty"` // see tasks.Callee
	Reason    string      `json:"reason,omitempty"`
}
