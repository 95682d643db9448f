package api

// AttemptParameter is the query parameter that selects the output of one attempt by its number, in
// GET /v1/tasks/{id}/output and GET /v1/runs/{id}/events.
const AttemptParameter = "attempt"

// CodeUnknownAttempt is the error code for an attempt number that a task never had, or that is no
// longer in its list of attempts.
const CodeUnknownAttempt = "unknown_attempt"
