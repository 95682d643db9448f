package tasks_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	. "github.com/scagent/scagent/tasks"
)

func TestWrappersKeepNilErrors(t *testing.T) {
	if err := errors.Join(NoRetry(nil), RetryAfter(1, nil), Coded("code", nil, 1)); err != nil {
		t.Errorf("got %v, want nil", err)
	}
}

func TestCodeSurvivesUnusableDetails(t *testing.T) {
	const maxDetailsBytes = 64 << 10
	for name, details := range map[string]any{"not JSON": func() {}, "too large": strings.Repeat("x", maxDetailsBytes)} {
		r := Result{State: StateFailed, Outcome: FailureOf(Coded("quota", errors.New("too much"), details))}
		var coded *CodedError
		if !errors.As(r.Err(), &coded) || coded.Code != "quota" || coded.Details != nil || !strings.Contains(coded.Error(), "details were dropped") {
			t.Errorf("%s: got %+v, want the code and a note", name, coded)
		}
	}
}

func TestRetryAfterOfWorkerIsBounded(t *testing.T) {
	const maxRetryAfter = 365 * 24 * time.Hour
	for value, want := range map[string]int64{`{"retry_after_seconds":1e300}`: int64(maxRetryAfter), `{"retry_after_seconds":-1}`: 0, `[`: 0} {
		o := Outcome{Code: Failed, Encoding: JSON, Value: []byte(value)}
		if got := o.RetryAfter(); int64(got) != want {
			t.Errorf("RetryAfter of %s = %v", value, got)
		}
	}
}
