package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// checkedCall describes a function call that a batch has validated. Later calls with the same shape
// needn't be validated, and have the same class. It is immutable.
type checkedCall struct {
	shape wire.Shape
	class *schedule.Class
}

// isPlainCall reports whether t is a function call that can be encoded before it is validated.
func isPlainCall(t *tasks.Task) bool {
	hasEnvironment := t.Setup != nil || t.Image != nil
	hasParts := hasEnvironment || t.Checkpoint != nil || t.Callee != nil
	return t.Kind == tasks.Function && !hasParts && t.Owner == ""
}

// encode checks t, and returns its spec with the options of the batch. If t differs from b.firstCall only in its arguments, encode
// also returns the class of that call.
func (b *Batch) encode(t *tasks.Task) (spec []byte, known *schedule.Class, err error) {
	if first := b.firstCall.Load(); first != nil && isPlainCall(t) {
		spec, _ = b.specOf(t) // any error is reported below
		if _, ok := first.shape.Match(spec); ok {
			return spec, first.class, nil
		}
	}

	if err := b.check(t); err != nil {
		return nil, nil, err
	}
	if spec == nil {
		spec, err = b.specOf(t)
	}
	return spec, nil, err
}

// check returns an error if t is invalid, or does not fit the options of the batch.
func (b *Batch) check(t *tasks.Task) error {
	if err := t.Validate(); err != nil {
		return err
	}
	if err := t.CheckKeepFailed(b.Options); err != nil {
		return err
	}
	if t.Project != nil {
		single := &tasks.Submission{Task: *t, Options: *b.Options}
		if err := single.CheckProject(); err != nil {
			return err
		}
	}
	if err := t.CheckTemp(b.Options); err != nil {
		return err
	}

	options, err := opaque.OptionsOf(t, b.Options)
	if err != nil {
		return err
	}
	if err := t.CheckNeed(options.Need); err != nil {
		return err
	}
	return checkJobInputs(b.Options.Start, t)
}

// specOf encodes t, together with the batch options that workers need.
func (b *Batch) specOf(t *tasks.Task) ([]byte, error) {
	own := *t
	passOptions(&own, b.optionsOf(t))
	return specOf(&own)
}

// optionsOf returns the options that apply to t, which must have passed check.
func (b *Batch) optionsOf(t *tasks.Task) *tasks.Options {
	options, _ := opaque.OptionsOf(t, &b.common.Options)
	return options
}
