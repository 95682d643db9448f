package schema

import (
	"encoding/json"

	"github.com/scagent/scagent/tasks"
)

// ReusableRequest is the body of POST /v1/reusable. It asks which tasks would get an earlier result.
type ReusableRequest struct {
	Target  tasks.Target      `json:"target"`
	Options OptionsSpec       `json:"options"`
	Tasks   []json.RawMessage `json:"tasks"` // each a TaskSpec

	// Detached asks the agent that would keep a detached job.
	Detached bool `json:"detached,omitempty"`
	// Promise keeps the results that were found until their tasks arrive.
	Promise bool `json:"promise,omitempty"`
}

// Reusable is the answer to a ReusableRequest.
type Reusable struct {
	Found []bool `json:"found"` // for each task
}
