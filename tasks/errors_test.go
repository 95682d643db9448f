package tasks_test

import (
	"context"
	"errors"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestRejectedSubmissionNeverStarted(t *testing.T) {
	for _, err := range []error{ErrBadTask, ErrBadTarget, ErrBadOptions, ErrNoMatch,
		ErrFull, ErrSealed, ErrDraining, ErrNotKept} {
		if !errors.Is(err, ErrNeverStarted) {
			t.Errorf("%q does not match ErrNeverStarted", err)
		}
	}
	if errors.Is(ErrNoMatch, ErrFull) {
		t.Error("ErrNoMatch matches ErrFull")
	}
}

func TestRunErrorWithoutTask(t *testing.T) {
	err := &RunError{Code: NeverReached, Text: "it was not sent", Cause: context.Canceled}
	if want := "task: context canceled: it was not sent"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}

func TestRunErrorWrapsOneOfThreeCases(t *testing.T) {
	for code := OK + 1; code <= Stopped; code++ {
		err := error(&RunError{Attempt: 1, Code: code})
		if gaveUp := error(&RunError{Attempt: 1, Code: code, Cause: context.Canceled}); errors.Is(gaveUp, ErrFailed) {
			t.Errorf("code %s matches ErrFailed, though the caller did not wait for the end", code)
		}
		n := 0
		for _, is := range []error{ErrNeverStarted, ErrFailed, ErrOutcomeUnknown} {
			if errors.Is(err, is) {
				n++
			}
		}
		if n != 1 {
			t.Errorf("code %s is %d of the three cases, want one", code, n)
		}
		var back Code
		if b, _ := code.MarshalText(); back.UnmarshalText(b) != nil || back != code {
			t.Errorf("code %s comes back as %s", code, back)
		}
	}
	if s := Code(200).String(); s != "code_200" {
		t.Errorf("an unknown code prints as %q", s)
	}
}
