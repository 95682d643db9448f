package tasks

// Callee says where the function of a Python or Node task is, and what belongs to this call alone. Task.Name is the
// name of the function. A worker makes calls that differ only in their own parts in the same process.
type Callee struct {
	// File defines the function. It is a slash-separated path in the work directory.
	File string `json:"file"`
	// Version is the version that the interpreter must have, such as "3.12". Empty: any.
	Version string `json:"version,omitempty"`

	// OwnInputs names the files and directories of Inputs and Tree that only this call gets.
	OwnInputs []string `json:"own_inputs,omitempty"`
	// OwnEnv names the variables of Env that differ between the calls of a run.
	OwnEnv []string `json:"own_env,omitempty"`
}
