package jobstream

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/resume"
	"github.com/scagent/scagent/membership/backoff"
)

const (
	// RestartPatience is how long a client waits for an agent to restart. It applies both to the
	// local agent and to the agent that manages the job.
	RestartPatience = 2 * time.Minute
	// SayAfter is how long a client waits for an agent before it tells the user.
	SayAfter = 3 * time.Second
)

// RestartPauses are the delays between requests to an agent that is restarting.
var RestartPauses = backoff.Pauses{First: 50 * time.Millisecond, Max: time.Second}

// Restarting reports whether err could be caused by an agent restarting.
func Restarting(err error) bool {
	if rejected, ok := errors.AsType[*api.Error](err); ok {
		return slices.Contains([]string{api.CodeClosing, api.CodeStarting, api.CodeOwnerAway}, rejected.Code)
	}
	return !errors.As(err, new(*home.NoAccessError))
}

// IsAgentAway reports whether err means that the agent is restarting or unreachable. Use it instead
// of Restarting for an operation that can also fail for a local reason, such as an upload.
func IsAgentAway(err error) bool {
	isOfConnection := errors.As(err, new(*client.NoAnswerError)) || errors.Is(err, client.ErrHungUp)
	if errors.As(err, new(*fs.PathError)) && !errors.As(err, new(*client.NoAnswerError)) { // a file of the request cannot be read
		return false
	}
	return (isOfConnection || errors.As(err, new(*api.Error))) && Restarting(err)
}

// Resumer retries a client's requests while the agent that manages the job is unavailable, for
// example while the keepers change their leader. A single goroutine may use one Resumer for the
// events and all files.
type Resumer struct {
	Patience time.Duration       // how long to keep trying; default: RestartPatience
	Waiting  func(failure error) // called once in each wait, when it has lasted for SayAfter
	GivesUp  func() bool         // if set, returning true ends a wait early

	since  time.Time // time of the first failure since the last progress
	pause  time.Duration
	noted  bool  // Waiting has been called for this wait
	gaveUp error // the last failure, once the Resumer has given up
}

// Progress records that new data has arrived, which resets the timeout and the delay between
// retries.
func (r *Resumer) Progress() {
	r.since = time.Time{}
	r.pause = 0
	r.noted = false
}

// BackOff pauses after a failed request, and returns nil when it is time to try again. If the
// request shouldn't be repeated, it returns the error to report.
func (r *Resumer) BackOff(ctx context.Context, failure error) error {
	if ctx.Err() != nil || !Restarting(failure) {
		return failure
	}

	r.since = cmp.Or(r.since, time.Now())
	past := time.Since(r.since)
	if past >= cmp.Or(r.Patience, RestartPatience) || r.GivesUp != nil && r.GivesUp() {
		r.gaveUp = failure
		return failure
	}
	if past >= SayAfter && !r.noted {
		r.noted = true
		r.Waiting(failure)
	}

	select {
	case <-time.After(r.pause):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	r.pause = RestartPauses.Next(r.pause)
	return nil
}

// Opener starts a download at the given offset.
type Opener func(offset int64) (io.ReadCloser, error)

// Download starts a download, and returns a reader that resumes it if the connection breaks.
func (r *Resumer) Download(ctx context.Context, open Opener) (io.ReadCloser, error) {
	body, err := r.request(ctx, open, 0)
	if err != nil {
		return nil, err
	}
	return r.Resumed(ctx, body, open), nil
}

// Resumed returns a reader of body that calls open to resume if the connection breaks.
func (r *Resumer) Resumed(ctx context.Context, body io.ReadCloser, open Opener) io.ReadCloser {
	return &resume.Reader{
		Body:     body,
		Open:     func(offset int64) (io.ReadCloser, error) { return r.request(ctx, open, offset) },
		BackOff:  func(failure error) error { return r.BackOff(ctx, failure) },
		Progress: r.Progress,
	}
}

// request calls open until it succeeds or r gives up.
func (r *Resumer) request(ctx context.Context, open Opener, offset int64) (io.ReadCloser, error) {
	for {
		body, err := open(offset)
		if err == nil {
			return body, nil
		}
		if err := r.BackOff(ctx, err); err != nil {
			return nil, err
		}
	}
}
