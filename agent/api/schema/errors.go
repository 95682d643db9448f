package schema

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership/poolerr"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/taskerr"
)

// Error is an error of the API. ErrorBody wraps it in an answer.
type Error struct {
	Code    string `json:"code"` // a word that never changes
	Message string `json:"message"`
	Status  int    `json:"-"` // of HTTP
	// Node is the name of the member that has rejected a forwarded request, as an older one does. It is empty if the
	// agent itself has rejected the request, and with agents that do not name the member.
	Node string `json:"node,omitempty"`

	// The part of the request that the agent does not know, perhaps because it is older than its client.
	UnknownField     string `json:"unknown_field,omitempty"`
	UnknownParameter string `json:"unknown_parameter,omitempty"`
	UnknownRoute     bool   `json:"unknown_route,omitempty"` // the path or the method

	// WithKeepers says, with CodeOwnerAway, that the job is or may be with the keepers.
	WithKeepers bool `json:"with_keepers,omitempty"`

	// NotAccepted says, with CodeNoMajority, that the keepers certainly lack the submitted job.
	NotAccepted bool `json:"not_accepted,omitempty"`
}

// ErrorBody is the body of every answer that is an error.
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

// The codes for a file of -out-temp that its worker does not supply.
const (
	CodeTempLost        = "temp_lost"
	CodeTempUnreachable = "temp_unreachable"
)

// CodeWorkerToken is the code of ErrWorkerToken, and of other errors that a worker token causes.
const CodeWorkerToken = "worker_token"

// CodeOwnerOnly is the code for a request that only the user of the agent or root may send, over the socket.
const CodeOwnerOnly = "owner_only"

// ErrWorkerToken is the error for nodes that have only a worker token, or a certificate with the same rights.
var ErrWorkerToken error = &Error{Code: CodeWorkerToken, Status: http.StatusForbidden,
	Message: "this host can't submit jobs with a worker token or a certificate of the unit " + secret.WorkerUnit + "; hint: restart the agent with the full secret or another certificate"}

// sentinels maps errors of backends to codes and statuses.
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
	{message.ErrTooLarge, CodeTooLarge, http.StatusRequestEntityTooLarge}, // must follow taskerr.ErrBlobTooLarge, see Error.Unwrap
	{message.ErrClosed, CodeClosing, http.StatusServiceUnavailable},
	{context.DeadlineExceeded, CodeTimeout, http.StatusGatewayTimeout},
}

// ErrorOf returns err as clients see it. That is the *Error that err wraps, if any. Otherwise it is an
// error with the text of err, and with the code of the sentinel that err wraps or CodeInternal.
func ErrorOf(err error) *Error {
	var e *Error
	if errors.As(err, &e) {
		if e.Status < 400 {
			withStatus := *e
			withStatus.Status = http.StatusInternalServerError
			return &withStatus
		}
		return e
	}

	var large *http.MaxBytesError
	if errors.As(err, &large) {
		return &Error{Code: CodeTooLarge, Message: fmt.Sprintf("the body is larger than %d bytes; hint: upload large files with PUT /v1/blobs", large.Limit),
			Status: http.StatusRequestEntityTooLarge}
	}

	for _, s := range sentinels {
		if errors.Is(err, s.err) {
			return &Error{Code: s.code, Message: tasks.Clean(err.Error()), Status: s.status}
		}
	}
	return &Error{Code: CodeInternal, Message: tasks.Clean(err.Error()), Status: http.StatusInternalServerError}
}

// Unwrap returns the first sentinel error with the code, such as tasks.ErrNoMatch, or nil. So errors.Is
// works for clients too.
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
	return &Error{Code: CodeBadRequest, Message: tasks.Clean(fmt.Sprintf(format, a...)), Status: http.StatusBadRequest}
}

// RejectParameter returns the error for a parameter of a query that the agent does not know. Older clients parse the
// beginning of its message.
func RejectParameter(name, remedy string) *Error {
	e := BadRequest("unknown parameter %.80q; %s", name, remedy)
	e.UnknownParameter = tasks.Shorten(name, 80)
	return e
}
