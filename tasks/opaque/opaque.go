// Package opaque describes values of calls in Python and Node.js that travel as files. It is not part of the stable API.
//
// A task asks for that in its metadata, which older agents ignore. The worker then sets Variable for the call. If the
// function writes that file, it becomes an output, or stays on the worker as a temporary file. No agent parses it.
package opaque

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
)

const (
	// Variable has ResultName if the worker accepts that file in the work directory.
	Variable   = "SCAGENT_RESULT_FILE"
	ResultName = ".scagent-result"

	// PartPrefix begins the names of inputs that a call only reads. The worker need not copy them.
	PartPrefix = ".scagent-part-"
	// ResultPrefix begins those that are the results of other calls, and have passed through the caller.
	ResultPrefix = PartPrefix + "result-"

	// UnpackedVariable has UnpackedName at the start of a process. Release 7 of the package for Python then writes the caller's
	// modules to the work directory. It lists them in that file, with a NUL after each, so that they are no outputs.
	UnpackedVariable = "SCAGENT_UNPACKED_LIST"
	UnpackedName     = ".scagent-unpacked"
)

// Mode says what happens to the file of a result.
type Mode string

const (
	Return Mode = "return"
	Hold   Mode = "hold" // it stays in use until the files of its task are dropped, or its run ends

	// HoldBesideOutputs is Hold for a task with outputs. A worker of release 6 treats it as Return. With Hold, that
	// worker would lose the file if a pattern matches nothing.
	HoldBesideOutputs Mode = "hold-beside-outputs"
)

// Holds reports whether the file stays on the worker.
func (m Mode) Holds() bool { return m == Hold || m == HoldBesideOutputs }

// HoldFor returns the mode that leaves the result of t on its worker.
func HoldFor(t *tasks.Task) Mode {
	if len(t.AllOutputs()) > 0 {
		return HoldBesideOutputs
	}
	return Hold
}

// The keys of the metadata.
const (
	modeKey = "scagent-result-file"
	heldKey = "scagent-held-inputs"
)

// Held is a result that has stayed on its worker.
type Held struct {
	Task   tasks.ID `json:"task"`
	Blob   string   `json:"blob"`
	Size   int64    `json:"size"`
	Holder string   `json:"holder"`
}

// ModeOf returns "" for a task that returns only JSON.
func ModeOf(t *tasks.Task) Mode { return Mode(t.Metadata[modeKey]) }

// HasOptionalOutputs reports whether the patterns of t may match no file. Those of an executor apply to all its functions.
func HasOptionalOutputs(t *tasks.Task) bool { return t.Callee != nil && ModeOf(t) != "" }

// Ask gives t new metadata, with a mode and with held inputs by their names.
func Ask(t *tasks.Task, mode Mode, held map[string]Held) {
	metadata := map[string]string{modeKey: string(mode)}
	maps.Copy(metadata, t.Metadata)

	if len(held) > 0 {
		text, _ := json.Marshal(held) // plain fields cannot fail
		metadata[heldKey] = string(text)
	}
	t.Metadata = metadata
}

// ForbidHold lets the result of t return, even if it was to stay on the worker.
func ForbidHold(t *tasks.Task) {
	if ModeOf(t).Holds() {
		t.Metadata = maps.Clone(t.Metadata)
		t.Metadata[modeKey] = string(Return)
	}
}

// HasHeld reports whether t has held inputs.
func HasHeld(t *tasks.Task) bool { return t.Callee != nil && t.Metadata[heldKey] != "" }

// AddHeld turns the held inputs of t into own inputs of its call. The caller validates t.
func AddHeld(t *tasks.Task) error {
	if !HasHeld(t) {
		return nil
	}

	var held map[string]Held
	if err := json.Unmarshal([]byte(t.Metadata[heldKey]), &held); err != nil {
		return fmt.Errorf("%w: metadata %s: %w", tasks.ErrBadTask, heldKey, err)
	}

	for _, name := range slices.Sorted(maps.Keys(held)) {
		h := held[name]
		if !tasks.IsHash(h.Blob) {
			return fmt.Errorf("%w: metadata %s: %.80q is not a hash", tasks.ErrBadTask, heldKey, h.Blob)
		}

		t.Inputs = append(t.Inputs, tasks.Input{Name: name, Content: tasks.Content{Blob: h.Blob, Size: h.Size, Holder: h.Holder}})
		t.Callee.OwnInputs = append(t.Callee.OwnInputs, name)
	}

	delete(t.Metadata, heldKey)
	return nil
}
