package tasks

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// noRetry is the error of NoRetry.
type noRetry struct{ error }

func (e noRetry) Unwrap() error { return e.error }

// NoRetry wraps err, the error of a function that would fail each time. A function that returns it is
// not called again, whatever CallOptions.Retry or Options.Retry are.
func NoRetry(err error) error {
	if err == nil {
		return nil
	}
	return noRetry{err}
}

// IsNoRetry reports whether err wraps an error of NoRetry.
func IsNoRetry(err error) bool { return errors.As(err, new(noRetry)) }

// retryAfter is the error of RetryAfter.
type retryAfter struct {
	error
	delay time.Duration
}

func (e retryAfter) Unwrap() error { return e.error }

// RetryAfter wraps err, the error of a function that knows when a retry can succeed. If the task has retries left, the
// next one waits for d in place of RetryWait.
func RetryAfter(d time.Duration, err error) error {
	if err == nil {
		return nil
	}
	return retryAfter{err, max(1, d)}
}

// CodedError is the error of Coded. The caller of the function finds it with errors.As.
type CodedError struct {
	Code    string
	Details json.RawMessage // nil: none
	Err     error           // at the caller, only its text
}

func (e *CodedError) Error() string { return e.Err.Error() }
func (e *CodedError) Unwrap() error { return e.Err }

// maxDetailsBytes bounds the code and the details of an error.
const maxDetailsBytes = 64 << 10

// Coded wraps err, the error of a function, with a word and details by which its caller can tell what went wrong. The
// details may be nil. They are encoded as encoding/json does, and may take 64 KiB.
func Coded(code string, err error, details any) error {
	if err == nil {
		return nil
	}

	b, jsonErr := json.Marshal(details)
	if jsonErr != nil || len(code)+len(b) > maxDetailsBytes {
		b = nil
		err = fmt.Errorf("%w (its details were dropped, because they aren't JSON or exceed 64 KiB)", err)
	}
	if details == nil {
		b = nil
	}

	return &CodedError{Code: Cut(code, maxDetailsBytes), Details: b, Err: err}
}

// failure is the value of a function that has returned an error of Coded or RetryAfter.
type failure struct {
	Code              string          `json:"code,omitempty"`
	Details           json.RawMessage `json:"details,omitempty"`
	RetryAfterSeconds float64         `json:"retry_after_seconds,omitempty"`
}

// FailureOf returns the outcome of a function that has returned err.
func FailureOf(err error) Outcome {
	out := Outcome{Code: Failed, Text: err.Error()}
	if errors.As(err, new(*BadArgsError)) {
		out.Code = BadInput
	}
	if IsNoRetry(err) || out.Code == BadInput {
		out.Fault = FaultFinal
	}

	coded := &CodedError{}
	isCoded := errors.As(err, &coded)
	retry := retryAfter{}
	hasDelay := errors.As(err, &retry)
	if isCoded || hasDelay {
		f := failure{Code: coded.Code, Details: coded.Details, RetryAfterSeconds: retry.delay.Seconds()}
		out.Value, _ = json.Marshal(f) // without valid details the value is empty
		out.Encoding = JSON
	}
	return out
}

// failure returns what the function has said about its error.
func (o *Outcome) failure() (f failure) {
	if o.Code == Failed && o.Encoding == JSON {
		json.Unmarshal(o.Value, &f) // any other value says nothing
	}
	return f
}

// maxRetryAfter bounds the delay that a function can ask for.
const maxRetryAfter = 365 * 24 * time.Hour

// RetryAfter returns the delay of an error of RetryAfter, or 0.
func (o *Outcome) RetryAfter() time.Duration {
	seconds := max(0, min(o.failure().RetryAfterSeconds, maxRetryAfter.Seconds()))
	return time.Duration(seconds * float64(time.Second))
}
