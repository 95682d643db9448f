package wire

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// setupInputs returns the inputs of the setup of t, if it has one.
func setupInputs(t *tasks.Task) []tasks.Input {
	if t.Setup == nil {
		return nil
	}
	return t.Setup.Inputs
}

// holdersField appends a text for each input of the task and then of its setup, if any of them has a holder.
func holdersField(b []byte, t *tasks.Task) []byte {
	hasHolder := func(in tasks.Input) bool { return in.Holder != "" }
	if !slices.ContainsFunc(t.Inputs, hasHolder) && !slices.ContainsFunc(setupInputs(t), hasHolder) {
		return b
	}

	var holders []byte
	for _, in := range slices.Concat(t.Inputs, setupInputs(t)) {
		holders = appendBytes(holders, in.Holder)
	}
	return appendBytes(append(b, fieldHolders), holders)
}

// inputHolders sets the holders of the inputs, which earlier fields have listed.
func (d *decoder) inputHolders(t *tasks.Task) {
	for _, inputs := range [][]tasks.Input{t.Inputs, setupInputs(t)} {
		for i := range inputs {
			inputs[i].Holder = d.text()
		}
	}
}

// appendTemp appends the last part of an outcome, if there are files. Older masters would reject that part, but they
// send no task that has such files.
func appendTemp(b []byte, files []tasks.OutputFile) []byte {
	if len(files) == 0 {
		return b
	}

	return appendCounted(b, files, func(b []byte, f tasks.OutputFile) []byte {
		return appendFile(b, f.Name, f.Mode, &f.Content)
	})
}

// temp reads what appendTemp has appended. The files do not alias the body.
func (d *decoder) temp() []tasks.OutputFile {
	if len(d.b) == 0 {
		return nil
	}

	files := list(d, minFileBytes, func() tasks.OutputFile {
		return tasks.OutputFile{Name: d.text(), Mode: d.mode(), Content: *d.ownContent()}
	})
	if len(files) == 0 {
		d.fail()
	}
	return files
}
