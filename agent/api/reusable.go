package api

import (
	"encoding/json"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
)

// ReusableRequest is the body of POST /v1/reusable. It asks which tasks would reuse an earlier
// result instead of running.
type ReusableRequest struct {
	Target  tasks.Target      `json:"target"`
	Options OptionsSpec       `json:"options"`
	Tasks   []json.RawMessage `json:"tasks"` // each a TaskSpec

	// Detached sends the question to the agent that would manage the job if it were detached.
	Detached bool `json:"detached,omitempty"`
	// Promise asks the agent to keep the results that it found until their tasks are submitted.
	Promise bool `json:"promise,omitempty"`
}

// Reusable is the answer to a ReusableRequest.
type Reusable struct {
	Found []bool `json:"found"` // one element for each task in the request

	// Misses describes the tasks for which no result was found, in the order of the request.
	Misses []ReuseMiss `json:"misses,omitempty"`
}

// ReuseMiss describes a task for which the agent has no earlier result, or only an incomplete one.
type ReuseMiss struct {
	Reason string `json:"reason,omitempty"` // as in tasks.Cause.NotReused

	// Files is set if the agent has the result except for these files. A client that already has
	// them can still reuse the result, by submitting the task with Claim, which is a digest of the
	// files.
	Files []OutputStatus `json:"files,omitempty"`
	Claim string         `json:"claim,omitempty"`
}

// ReuseMissOf converts m to its JSON form.
func ReuseMissOf(m *reuse.Miss) ReuseMiss {
	miss := ReuseMiss{Reason: string(m.Reason), Claim: reuse.ClaimOf(m.Files)}
	for i := range m.Files {
		miss.Files = append(miss.Files, outputStatusOf(&m.Files[i]))
	}
	return miss
}

// HasReuse reports whether a task's status shows that its job was submitted with
// tasks.Options.Reuse.
func HasReuse(t *TaskStatus) bool { return t.Reused || t.Cause.OrZero().NotReused != "" }
