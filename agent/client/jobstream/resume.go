package jobstream

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/resume"
	"github.com/scagent/scagent/tasks/backoff"
)

const (
	// RestartPatience is how long the agent of this host, or the agent that keeps a job, may take to restart.
	RestartPatience = 2 * time.Minute
	// SayAfter is when the user learns of such a wait.
	SayAfter = 3 * time.Second
)

// RestartPauses separate the requests to an agent that is restarting.
var RestartPauses = backoff.Pauses{First: 50 * time.Millisecond, Max: time.Second}

// Restarting reports whether the restart of an agent explains the error.
func Restarting(err error) bool {
	var rejected *schema.Error
	if errors.As(err, &rejected) {
		return slices.Contains([]string{schema.CodeClosing, schema.CodeStarting, schema.CodeOwnerAway}, rejected.Code)
	}
	return !errors.As(err, new(*home.NoAccessError))
}

// IsAgentAway is Restarting for an operation that can also fail for a local reason, such as an upload.
func IsAgentAway(err error) bool {
	isOfConnection := errors.As(err, new(*client.NoAnswerError)) || errors.Is(err, client.ErrHungUp)
	if errors.As(err, new(*fs.PathError)) && !errors.As(err, new(*client.NoAnswerError)) { // a file of the request cannot be read
		return false
	}
	return (isOfConnection || errors.As(err, new(*schema.Error))) && Restarting(err)
}

// Resumer repeats the requests of a client while the owner of the job is away, as during a change of the leader of the
// keepers. One goroutine may use it for the events and all files.
type Resumer struct {
	Patience time.Duration       // 0: RestartPatience
	Waiting  func(failure error) // is called once in each wait that lasts for SayAfter
	GivesUp  func() bool         // ends a wait early; may be nil

	since  time.Time // of the first failure after the last progress
	pause  time.Duration
	noted  bool  // a message says that the command waits
	gaveUp error // the failure with which the patience ended
}

// Progress notes that new data has arrived.
func (r *Resumer) Progress() {
	r.since = time.Time{}
	r.pause = 0
	r.noted = false
}

// BackOff returns nil when it is time to repeat a request that has failed, and otherwise the error to report.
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

// Opener requests a content from an offset on.
type Opener func(offset int64) (io.ReadCloser, error)

// Download returns a content, and continues it after a break.
func (r *Resumer) Download(ctx context.Context, open Opener) (io.ReadCloser, error) {
	body, err := r.request(ctx, open, 0)
	if err != nil {
		return nil, err
	}
	return r.Resumed(ctx, body, open), nil
}

// Resumed returns a reader of body that continues with open after a break.
func (r *Resumer) Resumed(ctx context.Context, body io.ReadCloser, open Opener) io.ReadCloser {
	return &resume.Reader{
		Body:     body,
		Open:     func(offset int64) (io.ReadCloser, error) { return r.request(ctx, open, offset) },
		BackOff:  func(failure error) error { return r.BackOff(ctx, failure) },
		Progress: r.Progress,
	}
}

// request calls open until it succeeds or the patience ends.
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
