package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// checkedCall is a call that a batch has accepted. Calls with the same shape are valid too, and have the same class.
// It is constant.
type checkedCall struct {
	shape wire.Shape
	class *schedule.Class
}

// isPlainCall reports whether t calls a function, and has no part that must be checked before t is encoded.
func isPlainCall(t *tasks.Task) bool {
	hasEnvironment := t.Setup != nil || t.Image != nil
	hasParts := hasEnvironment || t.Checkpoint != nil || t.Callee != nil
	return t.Kind == tasks.Function && !hasParts && t.Owner == ""
}

// encode checks t, and returns its spec with the options of the batch. If t differs from b.firstCall only in its arguments, encode
// also returns the class of that call.
func (b *Batch) encode(t *tasks.Task) (spec []byte, known *schedule.Class, err error) {
	if first := b.firstCall.Load(); first != nil && isPlainCall(t) {
		spec, _ = b.specOf(t) // an error occurs again below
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

// specOf returns the spec of t with the options that workers need.
func (b *Batch) specOf(t *tasks.Task) ([]byte, error) {
	own := *t
	passOptions(&own, b.optionsOf(t))
	return specOf(&own)
}

// optionsOf returns the options of a task that check has accepted.
func (b *Batch) optionsOf(t *tasks.Task) *tasks.Options {
	options, _ := opaque.OptionsOf(t, &b.common.Options)
	return options
}
