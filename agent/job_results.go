package agent

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"math"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Results yields the result of each of the job's tasks once, as the tasks end. Like Wait, it keeps
// waiting while the agent that stores the job is down. An error ends the sequence.
func (j Jobs) Results(ctx context.Context, id tasks.ID) iter.Seq2[api.TaskStatus, error] {
	return func(yield func(api.TaskStatus, error) bool) {
		err := j.do(ctx, func(ctx context.Context) error {
			results := j.resumedResults(id, jobs.FollowOptions{Muted: true})
			results.Patience = math.MaxInt64
			defer results.Close()

			for {
				e, err := results.NextResult(ctx)
				if err != nil {
					return unlessEOF(err)
				}

				e.Result.Result = slices.Clone(e.Result.Result) // the master may still use this slice
				if more := yield(*e.Result, nil); !more {
					return nil
				}
			}
		})
		if err != nil {
			yield(api.TaskStatus{}, err)
		}
	}
}

// Output copies the standard output and standard error of a job's tasks to the writers, until the
// tasks have ended. It starts with the output stored so far. The tasks of a stored job don't wait
// for a slow writer. A nil writer discards its stream. Output returns an error if the agent that
// stores the job goes down.
func (j Jobs) Output(ctx context.Context, id tasks.ID, stdout, stderr io.Writer) error {
	writers := map[string]io.Writer{"stdout": stdout, "stderr": stderr}

	return j.do(ctx, func(ctx context.Context) error {
		events, err := j.a.service.Follow(ctx, jobs.Job(id), jobs.FollowOptions{})
		if err != nil {
			return err
		}
		defer events.Close()

		for {
			e, err := events.Next(ctx)
			if err != nil {
				return unlessEOF(err)
			}

			if w := writers[e.Stream]; w != nil {
				if _, err := w.Write(e.DataBase64); err != nil {
					return err
				}
			}
		}
	})
}

// Fetch downloads the output files of the job's ended tasks into dir, and returns their paths in
// sorted order. It also downloads the last checkpoint of each task that is still running or didn't
// succeed. If the files of one task can't be fetched, it continues with the others and returns the
// first error.
//
// The files get the same names as with `scagent fetch`: a job on several workers has a directory
// for each worker, and the files of a failed task get the suffix .failed. A file is written through
// a symbolic link that leads out of dir only if one of the job's output patterns spells out the
// link's name.
//
// For a job with a Project, pass the project's directory to apply the tasks' changes to it. They
// are applied only once, and a conflict is an error. Any other dir receives the new and changed
// files.
//
// The pool keeps the files as long as it keeps the job, or until DropFiles is called.
func (j Jobs) Fetch(ctx context.Context, id tasks.ID, dir string) (paths []string, err error) {
	return j.FetchMatching(ctx, id, dir)
}

// FetchMatching is like Fetch, but downloads only the files whose name, path or parent directory
// matches one of the patterns, as in path.Match. The files of tasks.Task.OutputsTemp are downloaded
// only if a pattern matches them. An invalid pattern is an error.
func (j Jobs) FetchMatching(ctx context.Context, id tasks.ID, dir string, patterns ...string) (paths []string, err error) {
	return j.fetch(ctx, id, dir, patterns, false)
}

// FetchAlways is like FetchMatching, but also downloads the changes that unsuccessful tasks made to
// the job's Project, as `scagent fetch -always` does. Those of a task that was stopped can only be
// fetched into another directory. If the task's worker no longer has a file, the error names it.
func (j Jobs) FetchAlways(ctx context.Context, id tasks.ID, dir string, patterns ...string) (paths []string, err error) {
	return j.fetch(ctx, id, dir, patterns, true)
}

func (j Jobs) fetch(ctx context.Context, id tasks.ID, dir string, patterns []string, always bool) (paths []string, err error) {
	for _, pattern := range patterns {
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, api.BadRequest("invalid pattern %.80q: expected a glob such as *.gz", pattern)
		}
	}

	results := j.resumedResults(id, jobs.FollowOptions{Past: true, Muted: true})
	written := map[string]tasks.ID{}
	r := delivery.New(delivery.Config{
		Agent:   jobContents(j),
		Purpose: decide.Program,
		Resumer: results.Resumer,
		Dir:     filepath.Clean(dir),
		Only:    patterns,
		Always:  always,
		Claims:  written,
		Job:     delivery.Job{ID: id, User: j.identity()},
	})

	err = j.do(ctx, func(ctx context.Context) error { return j.writeFiles(ctx, id, results, r) })
	notes, syncErr := r.Finish(ctx, nil)
	for _, n := range notes {
		j.warn(n.Text)
	}
	return slices.Sorted(maps.Keys(written)), cmp.Or(err, syncErr)
}

// writeFiles writes the files of each result and then the checkpoints, and returns the first error.
func (j Jobs) writeFiles(ctx context.Context, id tasks.ID, results *jobstream.Events, r *delivery.Receiver) (first error) {
	notices := notice.Printer{Quiet: true, Write: func(n notice.Notice) { j.warn(n.Text) }}
	defer notices.Finish()

	fetch := &delivery.Fetch{Job: id, Agent: j.a.service, Results: results, Receiver: r, Waiting: j.warn}
	fetch.Write = func(ctx context.Context, e *api.StreamEvent) error {
		notes, err := r.ReceiveResult(ctx, e)

		t := e.Result
		notices.Show(t, notice.Context{})
		wasShown := func(n note.Note) bool { return strings.Contains(t.Notice, n.Text) }
		j.warnAbout(t.ID, slices.DeleteFunc(notes, wasShown))
		return err
	}

	err := fetch.WriteResults(ctx, func(e *api.StreamEvent, err error) {
		if err != nil && first == nil {
			first = j.a.service.ExplainRemoval(ctx, e.Result.ID, explainDropped(e.Result.ID, err))
		}
	})
	if err != nil {
		return cmp.Or(first, err)
	}

	err = fetch.WriteCheckpoints(ctx, func(c delivery.FetchedCheckpoint) {
		j.warnAbout(c.Task.ID, c.Notes)
		first = cmp.Or(first, c.Err)
	})
	return cmp.Or(first, err)
}

func (j Jobs) warnAbout(task tasks.ID, notes []note.Note) {
	for _, n := range notes {
		j.warn("task " + task.Short() + ": " + n.Text)
	}
}

// explainDropped rewrites an "unknown blob" error to say that the task's files are no longer
// stored. It returns other errors unchanged.
func explainDropped(task tasks.ID, err error) error {
	if err == nil || api.ErrorOf(err).Code != api.CodeUnknownBlob {
		return err
	}

	gone := *api.ErrorOf(err)
	gone.Message = "the files of task " + task.Short() + " are no longer stored; note: they may have been fetched or removed already; hint: submit the job again"
	return &gone
}

// DropFiles deletes the output files of an ended job from the pool, to free their disk space. This
// includes files that a retry would need.
func (j Jobs) DropFiles(ctx context.Context, id tasks.ID) error {
	return j.do(ctx, func(ctx context.Context) error { return j.a.service.DropFiles(ctx, jobs.Job(id)) })
}

func unlessEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// resumedResults returns a stream of the job's results that resumes if the agent that stores the
// job restarts.
func (j Jobs) resumedResults(id tasks.ID, o jobs.FollowOptions) *jobstream.Events {
	waiting := func(err error) {
		j.a.logger.Warn("agent: can't reach the master of a job", "job", id, logs.Quoted("err", err))
	}

	open := func(ctx context.Context) (jobstream.Stream, error) {
		events, err := j.a.service.Follow(ctx, jobs.Job(id), o)
		if err != nil {
			return nil, codedError(err)
		}
		return jobStream{ctx, events}, nil
	}
	return &jobstream.Events{Resumer: &jobstream.Resumer{Waiting: waiting}, Open: open, Past: o.Past}
}

// codedError converts an error of the job service to an *api.Error, whose code tells
// jobstream.Restarting whether to try again.
func codedError(err error) error {
	if err == nil || err == io.EOF {
		return err
	}

	coded := *api.ErrorOf(err)
	if errors.Is(unknownIfNoOwner(err), tasks.ErrUnknown) {
		coded.Code = api.CodeUnknownTask
	}
	return &coded
}

// jobStream implements jobstream.Stream.
type jobStream struct {
	ctx    context.Context
	events *jobs.Events
}

func (s jobStream) Submitted() api.Submitted { return s.events.Submitted }

func (s jobStream) Next() (api.StreamEvent, error) {
	e, err := s.events.Next(s.ctx)
	return e, codedError(err)
}

func (s jobStream) Close() error {
	s.events.Close()
	return nil
}

// jobContents implements transfer.Store and delivery.Source.
type jobContents struct{ a *Agent }

func (c jobContents) PutBlob(ctx context.Context, r io.Reader) (string, int64, error) {
	return c.a.PutBlob(ctx, r)
}

func (c jobContents) PutCachedBlob(ctx context.Context, r io.Reader) (string, int64, error) {
	return c.a.service.PutCachedBlob(ctx, r)
}

func (c jobContents) PutBlobAgain(ctx context.Context, hash string) (int64, error) {
	return c.a.service.PutBlobAgain(ctx, hash)
}

func (c jobContents) PutManifest(ctx context.Context, manifest []byte) (string, int64, error) {
	return c.a.service.PutManifest(ctx, manifest)
}

func (c jobContents) DropBlob(_ context.Context, hash string) error {
	c.a.DropBlob(hash)
	return nil
}

func (c jobContents) GetBlob(_ context.Context, hash string) (io.ReadCloser, error) {
	f, _, err := c.a.OpenBlob(hash)
	return f, err
}

func (c jobContents) GetFileFrom(ctx context.Context, task tasks.ID, hash string, offset int64) (io.ReadCloser, error) {
	f, err := c.a.service.OpenFile(ctx, task, hash)
	if err != nil {
		return nil, codedError(err)
	}

	if _, err := io.CopyN(io.Discard, f, offset); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// GetProjectFile opens a file that a task has changed in its project.
func (c jobContents) GetProjectFile(ctx context.Context, task tasks.ID, hash, name string) (io.ReadCloser, error) {
	if f := c.a.service.OpenKeptResult(ctx, task, hash, name); f != nil {
		return f, nil
	}
	return c.GetFileFrom(ctx, task, hash, 0)
}

// SendReceipt reports that a task's files have been downloaded.
func (c jobContents) SendReceipt(ctx context.Context, id tasks.ID, r api.Receipt) (keptFor tasks.ID, err error) {
	kept, err := c.a.service.Receipt(ctx, jobs.Ref{ID: id}, r)
	return kept.For, err
}

// GetSelection opens only the selected files of a task's output, for FetchMatching.
func (c jobContents) GetSelection(ctx context.Context, task tasks.ID, r api.SelectionRequest) (io.ReadCloser, error) {
	return c.a.service.OpenSelection(ctx, task, r)
}
