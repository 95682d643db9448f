package command

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// resumer repeats the requests of a fetch while the owner of the job is away, as during a change of the leader of the
// keepers. Its patience is shared by the list and all files.
type resumer struct {
	env *Env
	id  tasks.ID

	since  time.Time // of the first failure after the last progress
	pause  time.Duration
	noted  bool  // a message says that the command waits
	gaveUp error // the failure with which the patience ended
}

// progress notes that new data has arrived.
func (r *resumer) progress() {
	r.since = time.Time{}
	r.pause = 0
	r.noted = false
}

// backOff returns nil when it is time to repeat a request that has failed, and otherwise the error to report.
func (r *resumer) backOff(ctx context.Context, failure error) error {
	if ctx.Err() != nil || !restarting(failure) {
		return failure
	}

	r.since = cmp.Or(r.since, time.Now())
	past := time.Since(r.since)
	if past >= cmp.Or(r.env.patience, restartPatience) {
		r.gaveUp = failure
		return failure
	}
	if past >= sayAfter && !r.noted {
		r.noted = true
		r.env.noteWaiting(r.id, failure)
	}

	if !wake.Wait(ctx, time.After(r.pause)) {
		return context.Cause(ctx)
	}
	r.pause = min(max(2*r.pause, 50*time.Millisecond), time.Second)
	return nil
}

// resumedResults is the list of the results of a job. It continues after a break, and returns each result once.
type resumedResults struct {
	*resumer
	client *client.Client
	stream *client.Stream // nil after a break
	seen   map[tasks.ID]bool
}

// next returns the next new result, or io.EOF after the last.
func (l *resumedResults) next(ctx context.Context) (api.StreamEvent, error) {
	for l.gaveUp == nil {
		e, err := l.read(ctx)
		switch {
		case err == io.EOF: // a wrapped one is that of a broken connection
			return e, io.EOF
		case err != nil:
			l.close()
			if err := l.backOff(ctx, err); err != nil {
				return e, brokenList(err)
			}
		case e.Type == api.StreamResult && e.Result != nil && !l.seen[e.Result.ID]:
			l.seen[e.Result.ID] = true
			l.progress()
			return e, nil
		}
	}
	return api.StreamEvent{}, errors.New("the fetch is not complete; the files are kept, so repeat it later")
}

// brokenList returns an error that callers cannot mistake for the end of the list.
func brokenList(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New(err.Error())
	}
	return err
}

// read returns the next event. After a break it starts again with the first.
func (l *resumedResults) read(ctx context.Context) (api.StreamEvent, error) {
	if l.stream == nil {
		stream, err := l.client.Results(ctx, l.id)
		if err != nil {
			return api.StreamEvent{}, err
		}
		l.stream = stream
	}
	return l.stream.Next()
}

func (l *resumedResults) close() {
	if l.stream != nil {
		l.stream.Close()
		l.stream = nil
	}
}

// resumedFile is a file of a task. After a break it continues at the first missing byte.
type resumedFile struct {
	*resumer
	open   func(offset int64) (io.ReadCloser, error)
	ctx    context.Context
	body   io.ReadCloser
	offset int64
}

// openFile returns a file that a task has made.
func (r *resumer) openFile(ctx context.Context, cl *client.Client, task tasks.ID, hash string) (io.ReadCloser, error) {
	f := &resumedFile{resumer: r, ctx: ctx}
	f.open = func(offset int64) (io.ReadCloser, error) { return cl.GetFileFrom(ctx, task, hash, offset) }
	if err := f.connect(); err != nil {
		return nil, err
	}
	return f, nil
}

// connect requests the rest of the file, until that succeeds or the patience ends.
func (f *resumedFile) connect() error {
	for {
		body, err := f.open(f.offset)
		if err == nil {
			f.body = body
			return nil
		}
		if err := f.backOff(f.ctx, err); err != nil {
			return err
		}
	}
}

func (f *resumedFile) Read(p []byte) (int, error) {
	for {
		n, err := f.body.Read(p)
		if n > 0 { // the next Read returns the error again
			f.offset += int64(n)
			f.progress()
			return n, nil
		}
		if err == nil || err == io.EOF {
			return 0, err
		}

		if err := f.backOff(f.ctx, err); err != nil {
			return 0, err
		}
		f.body.Close()
		if err := f.connect(); err != nil {
			return 0, err
		}
	}
}

func (f *resumedFile) Close() error { return f.body.Close() }
