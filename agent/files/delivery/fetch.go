package delivery

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
)

// FetchAgent is the part of the agent's API that a Fetch uses. Both client.Client and the job
// service implement it.
type FetchAgent interface {
	Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (api.Remaking, error)
	// Checkpoints returns the tasks of job id that have a checkpoint. id may also identify a single
	// task.
	Checkpoints(ctx context.Context, id tasks.ID) ([]api.TaskStatus, error)
}

// Fetch downloads the files that a job has produced so far, for scagent fetch and for the Go API.
// Call WriteResults first and, if it succeeds, WriteCheckpoints. An error for one task does not
// stop the others.
type Fetch struct {
	Job      tasks.ID // the ID of a job, or of a single task
	Agent    FetchAgent
	Results  *jobstream.Events // the event stream of Job
	Receiver *Receiver

	// Write writes the files of one result with Receiver, and reports their notes.
	Write func(context.Context, *api.StreamEvent) error
	// Waiting is called while the fetch waits for lost temporary files, once for each distinct
	// reason.
	Waiting func(why string)

	recoveries int
}

// WriteResults writes the files of each result. If temporary files were lost, it asks the agent to
// make them again and waits for them. After each event, it calls report with any error from writing
// that event's files. It closes Results, and returns an error if the stream breaks.
func (f *Fetch) WriteResults(ctx context.Context, report func(*api.StreamEvent, error)) error {
	defer f.Results.Close()

	for {
		e, err := f.Results.Next(ctx)
		if err != nil && err != io.EOF {
			return err
		}

		if f.Receiver.layout == nil { // checkpoints need the layout even if there are no results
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
	Task   *api.TaskStatus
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
	saved = slices.DeleteFunc(saved, func(t api.TaskStatus) bool { return !HasCheckpoint(t) })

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
