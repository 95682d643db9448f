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
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Results yields the result of each task once, as the tasks end. An error ends the sequence. It waits as Wait does.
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

				e.Result.Result = slices.Clone(e.Result.Result) // the master may still have it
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

// Output copies the output of a job's tasks until they have ended: first the stored part, then all that they write. Tasks
// wait for a slow writer. A nil writer discards its stream. Output fails if the agent that stores the job goes away.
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

// Fetch writes the output files of the tasks that have ended below dir, and returns their sorted paths. The files get the
// same names as with scagent fetch: those of a job for several workers are in a directory for each worker, and those of
// a failed task have the suffix .failed. A task that runs or has not succeeded also gives its last checkpoint. An error for
// one task does not stop the others. A symbolic link leads a file out of dir only if a pattern of the job spells out its name.
//
// For a job with a Project, dir is the project: the changes are then applied once, and a conflict is an error. Another dir gets
// the new and changed files.
//
// The pool keeps the files as long as the job, or until DropFiles.
func (j Jobs) Fetch(ctx context.Context, id tasks.ID, dir string) (paths []string, err error) {
	return j.FetchMatching(ctx, id, dir)
}

// FetchMatching is Fetch for the files whose name or path matches one of the patterns, as in path.Match. Only a pattern
// brings the files of tasks.Task.OutputsTemp.
func (j Jobs) FetchMatching(ctx context.Context, id tasks.ID, dir string, patterns ...string) (paths []string, err error) {
	for _, pattern := range patterns {
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, schema.BadRequest("invalid pattern %.80q: expected a glob such as *.gz", pattern)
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
	if err != nil && api.ErrorOf(err).Code != api.CodeNotFound { // an owner without this route has no checkpoints
		return cmp.Or(first, err)
	}
	return first
}

func (j Jobs) warnAbout(task tasks.ID, notes []note.Note) {
	for _, n := range notes {
		j.warn("task " + task.Short() + ": " + n.Text)
	}
}

// explainDropped replaces the error for a content of a task that the pool no longer has.
func explainDropped(task tasks.ID, err error) error {
	if err == nil || api.ErrorOf(err).Code != api.CodeUnknownBlob {
		return err
	}

	gone := *api.ErrorOf(err)
	gone.Message = "the files of task " + task.Short() + " are no longer stored; note: they may have been fetched or removed already; hint: submit the job again"
	return &gone
}

// DropFiles frees the space that the output files of an ended job take in the pool.
// That includes files that a retry would need.
func (j Jobs) DropFiles(ctx context.Context, id tasks.ID) error {
	return j.do(ctx, func(ctx context.Context) error { return j.a.service.DropFiles(ctx, jobs.Job(id)) })
}

func unlessEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// resumedResults returns the results of a job. They continue after a restart of the agent that stores it.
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

// codedError gives an error of the job service the code by which jobstream.Restarting judges it.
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

// GetProjectFile serves the results of a project.
func (c jobContents) GetProjectFile(ctx context.Context, task tasks.ID, hash, name string) (io.ReadCloser, error) {
	if f := c.a.service.OpenKeptResult(ctx, task, hash, name); f != nil {
		return f, nil
	}
	return c.GetFileFrom(ctx, task, hash, 0)
}

// GetSelection serves a fetch with patterns.
func (c jobContents) GetSelection(ctx context.Context, task tasks.ID, r schema.SelectionRequest) (io.ReadCloser, error) {
	return c.a.service.OpenSelection(ctx, task, r)
}
