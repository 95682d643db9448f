package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership/poolerr"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Error is an error returned by the API. In a response, it is wrapped in an ErrorBody.
type Error struct {
	Code    string `json:"code"` // one of the Code constants
	Message string `json:"message"`
	Status  int    `json:"-"` // the HTTP status
	// Node is the name of the member that rejected a forwarded request. It is empty if the agent
	// itself rejected the request.
	Node string `json:"node,omitempty"`

	// These fields identify the part of the request that the agent didn't recognize.
	UnknownField     string `json:"unknown_field,omitempty"`
	UnknownParameter string `json:"unknown_parameter,omitempty"`
	UnknownRoute     bool   `json:"unknown_route,omitempty"` // the path or the method is unknown

	// WithKeepers is set with CodeOwnerAway if the job is, or may be, managed by the keepers.
	WithKeepers bool `json:"with_keepers,omitempty"`

	// NotAccepted is set with CodeNoMajority if it is certain that the keepers didn't store the
	// submitted job.
	NotAccepted bool `json:"not_accepted,omitempty"`
}

// ErrorBody is the body of every error response.
type ErrorBody struct {
	Error *Error `json:"error"`
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// The codes of errors. Clients depend on them, so they never change.
const (
	CodeBadRequest   = "bad_request"
	CodeBadTask      = "bad_task"
	CodeBadTarget    = "bad_target"
	CodeBadOptions   = "bad_options"
	CodeBadID        = "bad_id"
	CodeSeveralIDs   = "several_ids"
	CodeBadEvent     = "bad_event"
	CodeNoMatch      = "no_match"
	CodeNoMember     = "no_member"
	CodeFull         = "full"
	CodeNotKept      = "not_kept"
	CodeSealed       = "sealed"
	CodeEnded        = "ended"
	CodeDraining     = "draining"
	CodeClosing      = "closing"
	CodeStarting     = "starting"
	CodeTaskFailed   = "task_failed"
	CodeUnknownTask  = "unknown_task"
	CodeOwnerAway    = "owner_away"
	CodeUnknownBlob  = "unknown_blob"
	CodeDamagedBlob  = "damaged_blob"
	CodeDataTooLarge = "data_too_large"
	CodeTooLarge     = "too_large"
	CodeDiskFull     = "disk_full"
	CodeTooMany      = "too_many"
	CodeTimeout      = "timeout"
	CodeNotFound     = "not_found"
	CodeBadMethod    = "bad_method"
	CodeBadType      = "bad_content_type"
	CodeBadHost      = "bad_host"
	CodeBadOrigin    = "bad_origin"
	CodeUnauthorized = "unauthorized"
	CodeInternal     = "internal"
)

// The error codes for a temporary file (-out-temp) that its worker can't supply.
const (
	CodeTempLost        = "temp_lost"
	CodeTempUnreachable = "temp_unreachable"
)

// CodeWorkerToken is the code of ErrWorkerToken, and of other errors that a worker token causes.
const CodeWorkerToken = "worker_token"

// CodeOwnerOnly is the error code for a request that is allowed only over the unix socket, and only
// for the agent's user or root.
const CodeOwnerOnly = "owner_only"

// CodeTooOld is the code of a refusal because an agent's release is too old for a command or a job.
const CodeTooOld = "too_old"

// ErrWorkerToken is returned when a node has only a worker token, or a certificate with the same
// rights, and tries to submit a job or do something else that needs the right to submit.
var ErrWorkerToken error = &Error{Code: CodeWorkerToken, Status: http.StatusForbidden,
	Message: "this host can't submit jobs with a worker token or a certificate of the unit " + secret.WorkerUnit + "; hint: restart the agent with the full secret or another certificate"}

// sentinels maps the backend's sentinel errors to API codes and HTTP statuses.
var sentinels = []struct {
	err    error
	code   string
	status int
}{
	{tasks.ErrBadTask, CodeBadTask, http.StatusBadRequest},
	{tasks.ErrBadTarget, CodeBadTarget, http.StatusBadRequest},
	{tasks.ErrBadOptions, CodeBadOptions, http.StatusBadRequest},
	{tasks.ErrBadID, CodeBadID, http.StatusBadRequest},
	{message.ErrBadName, CodeBadEvent, http.StatusBadRequest},
	{message.ErrNoMatch, CodeNoMember, http.StatusConflict},
	{poolerr.ErrUnknownMember, CodeNoMember, http.StatusNotFound},
	{poolerr.ErrPresent, CodeMemberAlive, http.StatusConflict},
	{poolerr.ErrAmbiguous, CodeSeveralMembers, http.StatusConflict},
	{tasks.ErrNoMatch, CodeNoMatch, http.StatusConflict},
	{tasks.ErrFull, CodeFull, http.StatusServiceUnavailable},
	{taskerr.ErrDeposed, CodeNoMajority, http.StatusServiceUnavailable},
	{tasks.ErrNotKept, CodeNotKept, http.StatusInsufficientStorage},
	{tasks.ErrSealed, CodeSealed, http.StatusConflict},
	{tasks.ErrEnded, CodeEnded, http.StatusConflict},
	{tasks.ErrDraining, CodeDraining, http.StatusServiceUnavailable},
	{tasks.ErrUnknown, CodeUnknownTask, http.StatusNotFound},
	{taskerr.ErrMasterClosed, CodeClosing, http.StatusServiceUnavailable},
	{poolerr.ErrNotRunning, CodeClosing, http.StatusServiceUnavailable},
	{poolerr.ErrDocumentTooLarge, CodeDataTooLarge, http.StatusRequestEntityTooLarge},
	{taskerr.ErrBlobDamaged, CodeDamagedBlob, http.StatusGone}, // must precede taskerr.ErrBlobNotFound, which such errors also wrap
	{taskerr.ErrBlobNotFound, CodeUnknownBlob, http.StatusNotFound},
	{taskerr.ErrBlobTooLarge, CodeTooLarge, http.StatusRequestEntityTooLarge},
	{taskerr.ErrStoreFull, CodeDiskFull, http.StatusInsufficientStorage},
	{taskerr.ErrStoreClosed, CodeClosing, http.StatusServiceUnavailable},
	{message.ErrTooLarge, CodeTooLarge, http.StatusRequestEntityTooLarge}, // must follow taskerr.ErrBlobTooLarge, because Unwrap returns the first match
	{message.ErrClosed, CodeClosing, http.StatusServiceUnavailable},
	{context.DeadlineExceeded, CodeTimeout, http.StatusGatewayTimeout},
}

// ErrorOf converts err to the form that clients see. If err wraps an *Error, it returns that.
// Otherwise the result has err's text and the code of the sentinel error that err wraps, or
// CodeInternal if there is none.
func ErrorOf(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		if e.Status < 400 {
			withStatus := *e
			withStatus.Status = http.StatusInternalServerError
			return &withStatus
		}
		return e
	}

	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &Error{Code: CodeTooLarge, Message: fmt.Sprintf("the body is larger than %d bytes; hint: upload large files with PUT /v1/blobs", large.Limit),
			Status: http.StatusRequestEntityTooLarge}
	}

	for _, s := range sentinels {
		if errors.Is(err, s.err) {
			return &Error{Code: s.code, Message: phrase.Clean(err.Error()), Status: s.status}
		}
	}
	return &Error{Code: CodeInternal, Message: phrase.Clean(err.Error()), Status: http.StatusInternalServerError}
}

// Unwrap returns the first sentinel error that maps to e's code, such as tasks.ErrNoMatch, or nil
// if there is none. This lets clients use errors.Is.
func (e *Error) Unwrap() error {
	for _, s := range sentinels {
		if s.code == e.Code {
			return s.err
		}
	}
	return nil
}

// BadRequest returns an error with the code CodeBadRequest.
func BadRequest(format string, a ...any) *Error {
	return &Error{Code: CodeBadRequest, Message: phrase.Clean(fmt.Sprintf(format, a...)), Status: http.StatusBadRequest}
}

// RejectParameter returns the error for an unknown query parameter.
func RejectParameter(name, remedy string) *Error {
	e := BadRequest("unknown parameter %.80q; %s", name, remedy)
	e.UnknownParameter = phrase.Shorten(name, 80)
	return e
}
