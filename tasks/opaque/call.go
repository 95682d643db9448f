package opaque

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// The causes of a call that has failed with a value, which describes its exception.
const (
	CauseRaised   tasks.CauseCode = "raised"
	CauseNoModule tasks.CauseCode = "no_module" // an import has failed before the function could start
)

// TracebackHead is the line of standard error before the traceback of such a call, as in _worker.py.
const TracebackHead = "scagent: the call has raised an exception\n"

const optionsKey = "scagent-call-options"

// Options replace those of the run for one call. Masters up to release 5 ignore them.
type Options struct {
	Need    *string        `json:"need,omitempty"`
	Slots   *int           `json:"slots,omitempty"`
	Retry   *int           `json:"retry,omitempty"`
	Timeout *time.Duration `json:"timeout_ns,omitempty"`
}

// SetOptions follows Ask.
func SetOptions(t *tasks.Task, o *Options) {
	text, _ := json.Marshal(o) // plain fields cannot fail
	t.Metadata[optionsKey] = string(text)
}

// SetFunction follows Ask. It names the function that t runs in the end.
func SetFunction(t *tasks.Task, name string) {
	t.InputText = tasks.Line(name)
	t.Metadata[taskmeta.Function] = t.InputText
}

// OptionsOf returns the options of t. It returns ofRun itself if t has none of its own, and with an error.
func OptionsOf(t *tasks.Task, ofRun *tasks.Options) (*tasks.Options, error) {
	if t.Callee == nil || t.Metadata[optionsKey] == "" {
		return ofRun, nil
	}

	o := *ofRun
	fields := Options{Need: &o.Need, Slots: &o.Slots, Retry: &o.Retry, Timeout: &o.Timeout}
	if err := json.Unmarshal([]byte(t.Metadata[optionsKey]), &fields); err != nil {
		return ofRun, fmt.Errorf("%w: metadata %s: %w", tasks.ErrBadTask, optionsKey, err)
	}

	if err := o.Validate(); err != nil {
		return ofRun, err
	}
	return &o, nil
}
