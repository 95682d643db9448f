package tasks

// Phase says what a task in StateRunning is waiting for before its program starts. It is empty once
// the program runs. Uploading a shipped Go program doesn't count as a phase. Existing values never
// change, but later versions may add more.
type Phase string

// The values of Result.Phase.
const (
	PhaseInputs Phase = "inputs" // the worker is downloading the task's input files
	PhaseImage  Phase = "image"  // the worker is downloading or unpacking the task's image
	PhasePath   Phase = "path"   // another task is using the project's path; no slot is occupied meanwhile
	PhaseSetup  Phase = "setup"  // the worker is running the task's setup
)
