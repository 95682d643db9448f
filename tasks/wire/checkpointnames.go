package wire

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// The file names in tasks.CheckpointResults are encoded after its other fields.

func hasResultNames(c tasks.CheckpointCopy) bool {
	r := c.Results
	if r == nil {
		return false
	}
	return len(r.LayerFiles) > 0 || !r.Lost.IsEmpty() || !r.Outdated.IsEmpty()
}

// appendResultNames appends the lists of file names in r. It appends nothing if r is nil.
func appendResultNames(b []byte, r *tasks.CheckpointResults) []byte {
	if r == nil {
		return b
	}

	b = appendCounted(b, r.LayerFiles, appendFileNames)
	b = appendFileNames(b, r.Lost)
	return appendFileNames(b, r.Outdated)
}

// resultNames reads the lists of file names into r. It reads nothing if r is nil.
func (d *decoder) resultNames(r *tasks.CheckpointResults) {
	const minListBytes = 2
	if r == nil {
		return
	}

	r.LayerFiles = list(d, minListBytes, d.fileNames)
	r.Lost = d.fileNames()
	r.Outdated = d.fileNames()
}

func appendFileNames(b []byte, f filename.List) []byte {
	b = appendTexts(b, f.Names)
	if f.More {
		return append(b, 1)
	}
	return append(b, 0)
}

func (d *decoder) fileNames() (f filename.List) {
	f.Names = d.texts()
	f.More = d.u8() != 0
	return f
}

// savedNamesField appends the spec field with the file names of each checkpoint copy's results, if
// there are any names.
func savedNamesField(b []byte, c *tasks.Checkpoint) []byte {
	if c == nil || c.Work == "" || !slices.ContainsFunc(c.From, hasResultNames) {
		return b
	}

	var value []byte
	for _, saved := range c.From {
		value = appendResultNames(value, saved.Results)
	}
	return appendBytes(append(b, fieldSavedNames), value)
}

func (d *decoder) savedNames(c *tasks.Checkpoint) {
	if c == nil {
		d.fail()
		return
	}

	for _, saved := range c.From {
		d.resultNames(saved.Results)
	}
}
