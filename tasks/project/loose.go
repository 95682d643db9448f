package project

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Release 12 leaves the large results of earlier jobs out of a project's parts, and sends each as an
// input under its own name. We call it a loose file. Its position tells it from the task's other
// inputs: it comes between two parts. Stored jobs have such files too.

// MinLooseBytes is the size from which a file is worth a blob of its own.
const MinLooseBytes = 1 << 20

// LooseFiles returns the project files among inputs. The result shares its array with inputs.
func LooseFiles(inputs []tasks.Input) []tasks.Input {
	begin := slices.IndexFunc(inputs, IsPart) + 1
	if begin == 0 {
		return nil
	}

	count := slices.IndexFunc(inputs[begin:], IsPart)
	return inputs[begin : begin+max(count, 0)]
}

// WithoutProject returns a copy of inputs that has neither parts nor loose files.
func WithoutProject(inputs []tasks.Input) []tasks.Input {
	first := slices.IndexFunc(inputs, IsPart)
	if first < 0 {
		return slices.Clone(inputs)
	}

	others := slices.Concat(inputs[:first], inputs[first+1+len(LooseFiles(inputs)):])
	return slices.DeleteFunc(others, IsPart)
}
