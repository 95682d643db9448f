package outputs

import "github.com/scagent/scagent/tasks"

// Collected returns the patterns of all files that the worker collects from the work directory:
// AllOutputs, followed by OutputsTemp.
func Collected(t *tasks.Task) []string {
	return append(t.AllOutputs(), t.OutputsTemp...)
}

// CheckpointPlace is the key in Origin.Places for the checkpoint's files, and can't be the name of a
// real file.
const CheckpointPlace = "/"

// ValueFile is the name of the output file that carries a function's return value if that is too large
// to be sent inside a message.
const ValueFile = "value"

// ValueName returns the name of the output file that carries a large return value, which is always the
// last output. That is ValueFile, except for Python and Node tasks, whose own files might use that
// name.
func ValueName(k tasks.Kind) string {
	if k.HasCallee() {
		return ".scagent-value"
	}
	return ValueFile
}

// ValueContent returns the output file that carries a large return value (see ValueName). It returns
// nil if the value is in o.Value, or if there is no value.
func ValueContent(o *tasks.Outcome, k tasks.Kind) *tasks.Content {
	if !k.ReturnsValue() || len(o.Value) > 0 || len(o.Outputs) == 0 {
		return nil
	}

	last := &o.Outputs[len(o.Outputs)-1]
	if last.Name != ValueName(k) {
		return nil
	}
	return &last.Content
}
