package wire

import (
	"encoding/binary"
	"fmt"
	"io/fs"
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

// appendTemp appends an outcome's temporary files, which form its last part, if there are any.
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

// keyedDetails is the body of a frame of typeTempDetails.
type keyedDetails struct {
	key     Key
	details []byte
}

// appendTempFrame appends the frame with the details of the temporary files, if there are any.
func appendTempFrame(b []byte, k Key, o *tasks.Outcome) ([]byte, error) {
	details := AppendTempDetails(nil, o)
	if len(details) == 0 {
		return b, nil
	}
	if n := keyBytes + len(details); n > MaxFrameBytes {
		return nil, fmt.Errorf("%w: temporary directories of %d bytes, at most %d", ErrFrameTooLarge, n, MaxFrameBytes)
	}
	return appendKeyed(b, typeTempDetails, k, details...), nil
}

// AppendTempDetails appends the details of o's temporary files that AppendOutcome omits: their
// modification times, and their directories.
func AppendTempDetails(b []byte, o *tasks.Outcome) []byte {
	if len(o.Temp)+len(o.TempDirs) == 0 {
		return b
	}

	b = appendCounted(b, o.Temp, func(b []byte, f tasks.OutputFile) []byte { return appendTime(b, f.ModTime) })
	return appendCounted(b, o.TempDirs, func(b []byte, dir tasks.OutputFile) []byte {
		b = appendBytes(b, dir.Name)
		b = binary.AppendUvarint(b, uint64(dir.Mode))
		return appendTime(b, dir.ModTime)
	})
}

// DecodeTempDetails adds the details to a decoded outcome, and reports whether b is valid. It ignores further data.
func DecodeTempDetails(b []byte, o *tasks.Outcome) bool {
	if len(b) == 0 {
		return true
	}

	const timeBytes = 8
	d := decoder{b: b}
	if d.count(timeBytes) != len(o.Temp) {
		return false
	}
	for i := range o.Temp {
		o.Temp[i].ModTime = d.time()
	}

	o.TempDirs = list(&d, 2+timeBytes, func() tasks.OutputFile {
		return tasks.OutputFile{Name: d.text(), Mode: d.mode()&uint32(fs.ModePerm) | uint32(fs.ModeDir), ModTime: d.time()}
	})
	return !d.bad
}
