package project

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// A large result of one job is usually part of the next job's project. Both hosts already store it
// as a blob, and packing it into a part would make them copy and hash it again. So the submitter
// may leave such a file out of the parts, and send it as an input under its own name. We call it a
// loose file. Its position tells it from the task's other inputs: it comes between two parts.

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
