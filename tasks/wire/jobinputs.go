package wire

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// jobInputsForSetupField appends the field that says which job inputs are meant for the setup, if
// any are.
func jobInputsForSetupField(b []byte, inputs []tasks.JobInput) []byte {
	if !slices.ContainsFunc(inputs, func(in tasks.JobInput) bool { return in.ForSetup }) {
		return b
	}

	marks := make([]byte, len(inputs))
	for i, in := range inputs {
		if in.ForSetup {
			marks[i] = 1
		}
	}
	return appendBytes(append(b, fieldJobInputsForSetup), marks)
}

// jobInputsForSetup decodes the ForSetup flag of each of inputs, which an earlier field provided.
func (d *decoder) jobInputsForSetup(inputs []tasks.JobInput) {
	for i := range inputs {
		inputs[i].ForSetup = d.u8() == 1
	}
}
