// Package opaque defines how the values of Python and Node.js calls are passed as files, which no
// agent parses.
//
// A task asks for this in its metadata. The worker then sets the
// environment variable [Variable] to a file name. If the function writes that file, it is returned
// as an output, or stays on the worker as a temporary file.
package opaque

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

const (
	// Variable is the environment variable that the worker sets to ResultName if the call may write
	// its value to that file in the work directory.
	Variable   = "SCAGENT_RESULT_FILE"
	ResultName = ".scagent-result"

	// ArgumentPrefix is the name prefix of input files that a call only reads. The worker need not copy
	// them.
	ArgumentPrefix = ".scagent-part-"
	// ResultPrefix is the name prefix of read-only inputs that are results of other calls, and were
	// passed on by the caller.
	ResultPrefix = ArgumentPrefix + "result-"

	// UnpackedVariable is the environment variable that is set to UnpackedName when a process
	// starts for the calls of a client package. The code in some stored jobs then writes the
	// caller's modules to the work directory. It lists them in that file, each followed by a NUL,
	// so that they aren't mistaken for outputs.
	UnpackedVariable = "SCAGENT_UNPACKED_LIST"
	UnpackedName     = ".scagent-unpacked"
)

// Mode says whether a call's result file is returned or stays on the worker.
type Mode string

const (
	Return Mode = "return"
	Hold   Mode = "hold" // stays on the worker until the task's files are dropped or its job ends

	// HoldBesideOutputs replaces Hold for a task that also has output patterns. A worker of release
	// 6 treats it as Return. Given Hold, that worker would lose the file if a pattern matched
	// nothing.
	HoldBesideOutputs Mode = "hold-beside-outputs"
)

// Holds reports whether the result file stays on the worker in mode m.
func (m Mode) Holds() bool { return m == Hold || m == HoldBesideOutputs }

// HoldFor returns the mode that leaves the result of t on its worker.
func HoldFor(t *tasks.Task) Mode {
	if len(t.AllOutputs()) > 0 {
		return HoldBesideOutputs
	}
	return Hold
}

// Held is a result that has stayed on its worker.
type Held struct {
	Task   tasks.ID `json:"task"`
	Blob   string   `json:"blob"`
	Size   int64    `json:"size"`
	Holder string   `json:"holder"`
}

// ModeOf returns the mode that Ask set for t, or "" if t returns only JSON.
func ModeOf(t *tasks.Task) Mode { return Mode(t.Notes[taskmeta.ResultMode]) }

// HasOptionalOutputs reports whether the output patterns of t are allowed to match no file. That is
// the case for an executor's calls, because its patterns apply to all its functions.
func HasOptionalOutputs(t *tasks.Task) bool { return t.Callee != nil && ModeOf(t) != "" }

// Ask requests that t deliver its result as a file, in the given mode. held maps input names to
// earlier results that are still on their workers. Ask replaces t.Notes with a copy, which the
// package's other setters can then modify.
func Ask(t *tasks.Task, mode Mode, held map[string]Held) {
	t.Notes = t.Notes.WithDefault(taskmeta.ResultMode, string(mode))

	if len(held) > 0 {
		text, _ := json.Marshal(held) // plain fields cannot fail
		t.Notes[taskmeta.HeldInputs] = string(text)
	}
}

// ForbidHold makes t return its result, even if it had asked to leave the result on the worker.
func ForbidHold(t *tasks.Task) {
	if ModeOf(t).Holds() {
		t.Notes = t.Notes.With(taskmeta.ResultMode, string(Return))
	}
}

// HasHeld reports whether t is a call whose inputs include earlier results that are still on their
// workers.
func HasHeld(t *tasks.Task) bool { return t.Callee != nil && t.Notes[taskmeta.HeldInputs] != "" }

// AddHeld moves the held results that Ask recorded in the notes of t to t.Inputs, and lists them
// in t.Callee.OwnInputs. The caller must validate t afterwards.
func AddHeld(t *tasks.Task) error {
	if !HasHeld(t) {
		return nil
	}

	var held map[string]Held
	if err := json.Unmarshal([]byte(t.Notes[taskmeta.HeldInputs]), &held); err != nil {
		return fmt.Errorf("%w: metadata %s: %w", tasks.ErrBadTask, taskmeta.HeldInputs, err)
	}

	for _, name := range slices.Sorted(maps.Keys(held)) {
		h := held[name]
		if !tasks.IsHash(h.Blob) {
			return fmt.Errorf("%w: metadata %s: %.80q is not a hash", tasks.ErrBadTask, taskmeta.HeldInputs, h.Blob)
		}

		t.Inputs = append(t.Inputs, tasks.Input{Name: name, Content: tasks.Content{Blob: h.Blob, Size: h.Size, Holder: h.Holder}})
		t.Callee.OwnInputs = append(t.Callee.OwnInputs, name)
	}

	delete(t.Notes, taskmeta.HeldInputs)
	return nil
}
