package tasks

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks/internal/gocall"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// noRetry is the error type that NoRetry returns.
type noRetry struct{ error }

func (e noRetry) Unwrap() error { return e.error }

// NoRetry marks err as permanent. A function that returns such an error isn't retried, regardless
// of CallOptions.Retry or Options.Retry. NoRetry returns nil if err is nil.
func NoRetry(err error) error {
	if err == nil {
		return nil
	}
	return noRetry{err}
}

// IsNoRetry reports whether err, or an error that it wraps, was returned by NoRetry.
func IsNoRetry(err error) bool { return errors.As(err, new(noRetry)) }

// retryAfter is the error type that RetryAfter returns.
type retryAfter struct {
	error
	delay time.Duration
}

func (e retryAfter) Unwrap() error { return e.error }

// RetryAfter attaches a delay to err, for a function that knows when a retry can succeed. If the
// task has retries left, the next one waits for d instead of CallOptions.RetryWait. RetryAfter
// returns nil if err is nil.
func RetryAfter(d time.Duration, err error) error {
	if err == nil {
		return nil
	}
	return retryAfter{err, max(1, d)}
}

// CodedError is a function's error with a code that callers can check. The function creates it with
// Coded, and the caller extracts it with errors.As.
type CodedError struct {
	// Code is the word that was passed to Coded.
	Code    string
	Details json.RawMessage // the details as JSON, or nil if there are none
	Err     error           // the underlying error; only its text reaches the caller
}

// Error returns the message of e.Err.
func (e *CodedError) Error() string { return e.Err.Error() }

// Unwrap returns e.Err.
func (e *CodedError) Unwrap() error { return e.Err }

// maxDetailsBytes limits the combined size of the code and the details of a CodedError.
const maxDetailsBytes = 64 << 10

// Coded attaches a code, such as "no_stock", and optional details to a function's error. Other
// errors reach the caller only as text, but this one can be extracted there with errors.As, as a
// *CodedError. Coded returns nil if err is nil.
//
// The details may be nil, and are encoded with encoding/json. If that fails, or if they exceed 64
// KiB together with the code, they are dropped and the message says so.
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

	return &CodedError{Code: phrase.Cut(code, maxDetailsBytes), Details: b, Err: err}
}

// failure carries the extra information from Coded and RetryAfter to the master. It is sent as JSON
// in the Value of a failed Outcome.
type failure struct {
	Code              string          `json:"code,omitempty"`
	Details           json.RawMessage `json:"details,omitempty"`
	RetryAfterSeconds float64         `json:"retry_after_seconds,omitempty"`
}

// FailureOf is for scagent's own use. It returns the Outcome for a function that has returned err,
// which must not be nil.
func FailureOf(err error) Outcome {
	out := Outcome{Code: Failed, Text: err.Error()}
	if errors.As(err, new(*gocall.BadArgsError)) {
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
		out.Value, _ = json.Marshal(f) // invalid details leave the value empty
		out.Encoding = JSON
	}
	return out
}

// failure returns the information that the function attached to its error with Coded or RetryAfter,
// or the zero value.
func (o *Outcome) failure() (f failure) {
	if o.Code == Failed && o.Encoding == JSON {
		json.Unmarshal(o.Value, &f) // any other value leaves f empty
	}
	return f
}

// maxRetryAfter bounds the delay that a function can ask for.
const maxRetryAfter = 365 * 24 * time.Hour

// RetryAfter returns the delay that the failed function requested by returning an error from
// RetryAfter, or 0 if it requested none. The delay is capped at one year.
func (o *Outcome) RetryAfter() time.Duration {
	seconds := max(0, min(o.failure().RetryAfterSeconds, maxRetryAfter.Seconds()))
	return time.Duration(seconds * float64(time.Second))
}
