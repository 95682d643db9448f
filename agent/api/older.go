package api

import (
	"cmp"
	"encoding/json"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// Agents up to release 4 report some facts only inside their messages. This file parses those
// messages and fills in the corresponding fields, so that callers can read the same fields from any
// agent.

// FillOlder fills in the fields that an older agent omitted from a decoded response. It never
// changes a field that is already set, and ignores types that need no filling.
//
// This isn't done in UnmarshalJSON methods, because those would hide the fields of any struct that
// embeds the types.
func FillOlder(answer any) {
	switch a := answer.(type) {
	case interface{ fillOlder() }:
		a.fillOlder()
	case *[]TaskStatus:
		fillEach(*a)
	case *[]RunSummary:
		fillEach(*a)
	}
}

func fillEach[T any](list []T) {
	for i := range list {
		FillOlder(&list[i])
	}
}

func (t *TaskStatus) fillOlder() {
	if t == nil {
		return
	}

	if t.Wait == nil {
		t.Wait = oldtext.Wait(t.Waits)
	}
	if t.Cause == nil {
		t.Cause = oldtext.ResultCause(t.State, t.Reason, cmp.Or(t.Error, t.Notice))
	}
	if t.Cause.OrZero().Omission == "" && oldtext.LacksEarlierResults(t.Notice) {
		cause := t.Cause.OrZero()
		cause.Omission = tasks.EarlierResultsMissingText
		t.Cause = &cause
	}
	fillEach(t.Attempts)
}

func (a *AttemptStatus) fillOlder() {
	if a.Cause == nil {
		a.Cause = oldtext.Cause(a.Reason, a.Error)
	}
}

func (r *RunSummary) fillOlder() {
	if r.Wait == nil {
		r.Wait = oldtext.Wait(r.Waits)
	}
	r.Task.fillOlder()
}

func (r *RunOverview) fillOlder() {
	r.RunSummary.fillOlder()
	fillEach(r.Tasks)
}

func (r *RunStatus) fillOlder() { fillEach(r.Tasks) }

func (e *Event) fillOlder() { e.Task.fillOlder() }

func (e *StreamEvent) fillOlder() {
	if e.Progress == nil {
		e.Progress = oldtext.Progress(e.Text)
	}
	e.Result.fillOlder()
}

func (k *Keepers) fillOlder() {
	k.StartFailed = k.StartFailed || oldtext.PoolFailed(k.Problem)
}

func (e *Error) fillOlder() {
	switch e.Code {
	case CodeBadRequest:
		e.UnknownField = cmp.Or(e.UnknownField, oldtext.UnknownField(e.Message))
		e.UnknownParameter = cmp.Or(e.UnknownParameter, oldtext.UnknownParameter(e.Message))
	case CodeNotFound, CodeBadMethod:
		e.UnknownRoute = e.UnknownRoute || oldtext.UnknownRoute(e.Message)
	case CodeOwnerAway:
		e.WithKeepers = e.WithKeepers || oldtext.WithKeepers(e.Message)
	}
}

// UnmarshalJSON decodes an error, and fills in the fields that an older agent omits. It does so
// here, rather than in FillOlder, because many kinds of responses contain an Error.
func (e *Error) UnmarshalJSON(b []byte) error {
	type fields Error // without this method
	err := json.Unmarshal(b, (*fields)(e))
	e.fillOlder()
	return err
}
