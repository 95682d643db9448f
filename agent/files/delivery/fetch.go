package delivery

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
)

// FetchAgent answers the questions of a Fetch. Both client.Client and the job service implement it.
type FetchAgent interface {
	Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (schema.Remaking, error)
	// Checkpoints returns the tasks of a job that have a checkpoint, or one such task.
	Checkpoints(ctx context.Context, id tasks.ID) ([]schema.TaskStatus, error)
}

// Fetch writes the files that a job has made so far, for scagent fetch and for the Go API. Call WriteResults, and after
// its success WriteCheckpoints. An error for one task does not stop the others.
type Fetch struct {
	Job      tasks.ID // or one task
	Agent    FetchAgent
	Results  *jobstream.Events // of Job
	Receiver *Receiver

	// Write writes the files of one result with Receiver, and reports their notes.
	Write func(context.Context, *schema.StreamEvent) error
	// Waiting is called for each new reason to wait for a lost temporary file.
	Waiting func(why string)

	recoveries int
}

// WriteResults writes the files of each result, and has lost temporary files made again. It calls report after each
// event, with the error for its files. It closes Results, and returns an error if they end early.
func (f *Fetch) WriteResults(ctx context.Context, report func(*schema.StreamEvent, error)) error {
	defer f.Results.Close()

	for {
		e, err := f.Results.Next(ctx)
		if err != nil && err != io.EOF {
			return err
		}

		if f.Receiver.layout == nil { // the checkpoints of a job without results need it too
			job := f.Results.Stream.Submitted()
			f.Receiver.layout = newLayout(&job)
		}
		if err == io.EOF {
			return nil
		}

		if e.Result != nil {
			err = f.Write(ctx, &e)
			err = f.recoverTemp(ctx, e.Result, err)
		}
		report(&e, err)
	}
}

// FetchedCheckpoint is the outcome of writing the checkpoint of one task.
type FetchedCheckpoint struct {
	Task   *schema.TaskStatus
	IsOnly bool // no other task of the fetch has a checkpoint
	Moved  int  // number of files that were written
	Notes  []note.Note
	Err    error
}

// WriteCheckpoints writes each checkpoint into the directory of its task, and calls report for it.
// The returned error is that of Agent.Checkpoints for the job.
func (f *Fetch) WriteCheckpoints(ctx context.Context, report func(FetchedCheckpoint)) error {
	saved, err := f.Agent.Checkpoints(ctx, f.Job)
	if err != nil {
		return err
	}
	saved = slices.DeleteFunc(saved, func(t schema.TaskStatus) bool { return !HasCheckpoint(t) })

	for _, t := range saved {
		before := f.Receiver.tally.Written
		notes, err := f.writeNewestCheckpoint(ctx, &t)
		if err != nil {
			err = fmt.Errorf("checkpoint of task %s: %w", t.ID.Short(), err)
		}

		report(FetchedCheckpoint{
			Task:   &t,
			IsOnly: len(saved) == 1,
			Moved:  f.Receiver.tally.Written - before,
			Notes:  notes,
			Err:    err,
		})
	}
	return nil
}
