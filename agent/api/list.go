package api

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
)

// ListRequest is the body of POST /v1/runs/{id}/list. It lists all the tasks that the client
// intends to add to a batch. If the client is interrupted, a retry can then run the tasks that it
// never sent.
type ListRequest struct {
	Count int `json:"count"`
	// Blob is the hash of the gzip-compressed list. Each line is a task with its index, in the same
	// format as in a batch, after WithoutCommon has removed the shared parts.
	Blob string `json:"blob"`
	// Common is a task in JSON that contains the shared parts, which the lines omit.
	Common json.RawMessage `json:"common"`
}

// WithoutCommon returns a copy of t without the large and secret parts that it shares with common,
// and with all other tasks of its list.
func WithoutCommon(t, common *tasks.Task) tasks.Task {
	own := WithCommon(t, &tasks.Task{})
	own.Inputs = own.Inputs[len(common.Inputs):]
	return own
}

// WithCommon restores the shared parts that WithoutCommon removed from own.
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
	inherited.Copy(&t, common)
	return t
}

// DraftFiles supplies the files that an unsent.Draft is missing, or gives the reason why the client
// can't send them.
type DraftFiles struct {
	Files     *RetryFiles `json:"files,omitempty"`
	StdinBlob string      `json:"stdin_blob,omitempty"` // absent for an empty file
	OwnInputs []string    `json:"own_inputs,omitempty"` // as in tasks.Callee
	Reason    string      `json:"reason,omitempty"`
}
