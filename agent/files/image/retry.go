package image

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/internal/resume"
	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/exec/errno"
)

const (
	// maxTries limits how many times a request is sent, and how many times in a row a download may
	// break without progress.
	maxTries = 4
	// maxPause limits the pause that a registry can ask for.
	maxPause = 15 * time.Second
	// maxSilence is how long a registry may send nothing.
	maxSilence = 30 * time.Second
	// maxRefusalBytes limits how much of an error response is read. go-containerregistry would drop
	// the status of a longer one.
	maxRefusalBytes = 32 << 10
)

// retryPauses are the delays between tries.
var retryPauses = backoff.Pauses{First: time.Second, Max: maxPause}

var errSilent = errors.New("timed out waiting for data")

// isBreak reports whether a connection was made, and has ended too early.
func isBreak(err error) bool {
	for _, cause := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, errSilent} {
		if errno.Is(err, cause) {
			return true
		}
	}
	return err != nil && strings.Contains(err.Error(), "stream error") // HTTP/2 does not export the type
}

// pause waits before the next try, with a delay that grows with failures. atLeast is the delay that
// the registry asked for, which is honored up to maxPause.
func pause(ctx context.Context, failures int, atLeast time.Duration) error {
	wake.Wait(ctx, time.After(max(retryPauses.Nth(failures), min(atLeast, maxPause))))
	return context.Cause(ctx)
}

// patientTransport retries requests that fail for a temporary reason, and cancels requests whose
// response stalls.
type patientTransport struct{ base http.RoundTripper }

func (t patientTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	for try := 1; ; try++ {
		resp, err := t.tryOnce(req)
		mayPass := isBreak(err) || err == nil && isBusy(resp.StatusCode)
		if !mayPass || try == maxTries || req.Body != nil {
			return resp, err
		}

		seconds := 0
		if resp != nil {
			seconds, _ = strconv.Atoi(resp.Header.Get("Retry-After")) // the date form is treated as 0
			resp.Body.Close()
		}
		if err := pause(req.Context(), try, time.Duration(seconds)*time.Second); err != nil {
			return nil, err
		}
	}
}

// isBusy reports whether the same request may succeed later.
func isBusy(status int) bool {
	switch status {
	case http.StatusTooManyRequests, http.StatusRequestTimeout:
		return true
	case http.StatusNotImplemented, http.StatusHTTPVersionNotSupported, http.StatusNetworkAuthenticationRequired:
		return false
	}
	return status >= http.StatusInternalServerError
}

func (t patientTransport) tryOnce(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	silence := time.AfterFunc(maxSilence, func() { cancel(errSilent) })

	resp, err := t.base.RoundTrip(req.WithContext(ctx))
	silence.Stop()
	if err != nil {
		err = causeOr(ctx, err)
		cancel(nil)
		return nil, err
	}

	body := resp.Body
	if resp.StatusCode >= http.StatusBadRequest {
		body = limitedBody{io.LimitReader(body, maxRefusalBytes), body}
	}

	resp.Body = &watchedBody{ReadCloser: body, ctx: ctx, cancel: cancel, silence: silence}
	return resp, nil
}

// limitedBody is a response body that is cut off after a limit.
type limitedBody struct {
	io.Reader
	io.Closer
}

// causeOr returns why ctx has ended, or else err.
func causeOr(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// watchedBody fails with errSilent if a Read takes too long.
type watchedBody struct {
	io.ReadCloser
	ctx     context.Context
	cancel  context.CancelCauseFunc
	silence *time.Timer
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.silence.Reset(maxSilence)
	n, err := b.ReadCloser.Read(p)
	b.silence.Stop()

	if err != nil && err != io.EOF {
		err = causeOr(b.ctx, err)
	}
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}

// download supplies the callbacks with which a resume.Reader retries one download from a registry.
type download struct {
	ctx     context.Context
	request func(offset int64) (*http.Response, error)
	explain func(error) error

	failures int // failures since the last progress
}

// start makes the first request.
func (d *download) start() (io.ReadCloser, error) {
	body, err := d.open(0)
	if err != nil {
		return nil, err
	}
	return &resume.Reader{Body: body, Open: d.open, BackOff: d.backOff, Progress: d.progress}, nil
}

func (d *download) open(offset int64) (io.ReadCloser, error) {
	resp, err := d.request(offset)
	if err != nil {
		return nil, d.explain(err)
	}

	if resp.StatusCode != http.StatusPartialContent {
		return &skippingBody{ReadCloser: resp.Body, skip: offset}, nil
	}
	return resp.Body, nil
}

func (d *download) backOff(cause error) error {
	d.failures++
	if d.failures >= maxTries {
		return d.explain(cause)
	}

	if err := pause(d.ctx, d.failures, 0); err != nil {
		return d.explain(err)
	}
	return nil
}

func (d *download) progress() { d.failures = 0 }

// skippingBody discards the first bytes of a response, for a registry that ignored the Range
// header. It does so in Read, so that a connection that breaks during the skip is retried as usual.
type skippingBody struct {
	io.ReadCloser
	skip int64
}

func (b *skippingBody) Read(p []byte) (int, error) {
	skipped, err := io.CopyN(io.Discard, b.ReadCloser, b.skip)
	b.skip -= skipped
	if err != nil {
		return 0, err
	}
	return b.ReadCloser.Read(p)
}
