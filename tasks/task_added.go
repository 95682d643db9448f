package tasks

import (
	"time"

	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// Added is for scagent's own use. It holds all that scagent adds to a Task.
type Added struct {
	// Packed is a Go function's argument in msgpack, instead of Args. Func.Task sets it.
	Packed []byte `json:"-"`
	// Ship is the Platform of the binary that contains the function of a call with CallOptions.Ship.
	// That binary is the task's only input, and the agent adds its own if the task has none.
	Ship string `json:"ship,omitempty"`
	// Project makes the work directory a copy of a directory on the submitter's host; programs set
	// agent.JobSpec.Project. It implies PackOutputs and, outside an image, OwnHome.
	Project *Project `json:"project,omitempty"`
	// Origin is for the commands that download the task's results or retry it. It can also bind a
	// task of a batch to one worker (see Origin.On).
	Origin *Origin `json:"origin,omitempty"`
	// Draft marks a task that lacks its files, and so can't run.
	Draft *unsent.Draft `json:"draft,omitempty"`
	// Notes are small facts that need no field of their own. They are encoded with the Metadata.
	Notes taskmeta.Notes `json:"-"`

	// These are copies from the Options, for the worker. RunName is Options.Name.
	Grace      time.Duration `json:"-"`
	KeepFailed time.Duration `json:"-"`
	Need       string        `json:"-"`
	Owner      string        `json:"-"`
	RunName    string        `json:"-"`

	// By is the user on the submitting host who submitted the task, if that is known, as one line of
	// at most MaxLineBytes. The worker logs it.
	By string `json:"-"`
	// Depth is how deeply the call is nested inside other functions, which wait for it and lend it
	// their slots.
	Depth int `json:"-"`

	// ArgInBlob says that Content holds the only argument of a Function task as JSON, because that is
	// too large for MaxValueBytes.
	ArgInBlob bool `json:"arg_in_blob,omitempty"`
	// FileValue allows a function to return a value larger than MaxValueBytes as a file. Workers
	// don't check it, but the digests of stored checkpoints cover it.
	FileValue bool `json:"-"`
	// Awaited says that the function's caller is waiting for the result, so the task is stopped if
	// the caller is gone for longer than the lease (agent.Config.Lease).
	Awaited bool `json:"-"`
	// Bound tells the worker that no other worker may run the task.
	Bound bool `json:"-"`
}
