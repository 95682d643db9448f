package schema

import (
	"encoding/json"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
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

	// Misses has the tasks that were not found, in their order. It is empty from agents before release 7.
	Misses []ReuseMiss `json:"misses,omitempty"`
}

// ReuseMiss is what an agent knows about a task for which it has no whole result.
type ReuseMiss struct {
	Reason string `json:"reason,omitempty"` // as tasks.Cause.NotReused

	// Files are all that the result lacks. Claim stands for them in a task whose submitter has them.
	Files []OutputStatus `json:"files,omitempty"`
	Claim string         `json:"claim,omitempty"`
}

// ReuseMissOf converts a miss.
func ReuseMissOf(m *reuse.Miss) ReuseMiss {
	miss := ReuseMiss{Reason: string(m.Reason), Claim: reuse.ClaimOf(m.Files)}
	for i := range m.Files {
		miss.Files = append(miss.Files, outputStatusOf(&m.Files[i]))
	}
	return miss
}

// HasReuse reports whether a result shows that its job has tasks.Options.Reuse.
func HasReuse(t *TaskStatus) bool { return t.Reused || t.Cause.OrZero().NotReused != "" }
