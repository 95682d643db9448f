package opaque

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// The cause codes of a call that failed with an exception. The call's value describes the
// exception.
const (
	CauseRaised   tasks.CauseCode = "raised"
	CauseNoModule tasks.CauseCode = "no_module" // an import has failed before the function could start
)

// TracebackHead is the line that _worker.py prints to standard error before the traceback of a call
// that raised an exception.
const TracebackHead = "scagent: the call has raised an exception\n"

// Options override the job's options for a single call.
type Options struct {
	Need    *string        `json:"need,omitempty"`
	Slots   *int           `json:"slots,omitempty"`
	Retry   *int           `json:"retry,omitempty"`
	Timeout *time.Duration `json:"timeout_ns,omitempty"`
}

// SetOptions stores per-call options in the metadata of t. Call Ask first.
func SetOptions(t *tasks.Task, o *Options) {
	text, _ := json.Marshal(o) // plain fields cannot fail
	t.Notes[taskmeta.CallOptions] = string(text)
}

// SetFunction records the name of the function that t ultimately runs, for display. Call Ask first.
func SetFunction(t *tasks.Task, name string) {
	t.InputText = phrase.Line(name)
	t.Notes[taskmeta.Function] = t.InputText
}

// OptionsOf returns a copy of the job's options, ofRun, with the per-call options of t applied. It
// returns ofRun itself if t has no per-call options, or if there is an error.
func OptionsOf(t *tasks.Task, ofRun *tasks.Options) (*tasks.Options, error) {
	if t.Callee == nil || t.Notes[taskmeta.CallOptions] == "" {
		return ofRun, nil
	}

	o := *ofRun
	fields := Options{Need: &o.Need, Slots: &o.Slots, Retry: &o.Retry, Timeout: &o.Timeout}
	if err := json.Unmarshal([]byte(t.Notes[taskmeta.CallOptions]), &fields); err != nil {
		return ofRun, fmt.Errorf("%w: metadata %s: %w", tasks.ErrBadTask, taskmeta.CallOptions, err)
	}

	if err := o.Validate(); err != nil {
		return ofRun, err
	}
	return &o, nil
}
