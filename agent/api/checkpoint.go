package api

import (
	"math"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// maxCheckpointSeconds bounds the interval of a checkpoint, so that it fits into a time.Duration.
const maxCheckpointSeconds = 1e9

// checkpointBody is the JSON form of a tasks.Checkpoint. A task without a checkpoint omits all
// these fields.
type checkpointBody struct {
	CheckpointPaths        []string `json:"checkpoint,omitempty"`
	CheckpointEverySeconds float64  `json:"checkpoint_every_seconds,omitempty"` // default: 300
}

// checkpointBodyOf converts c, which may be nil, to its JSON form.
func checkpointBodyOf(c *tasks.Checkpoint) checkpointBody {
	if c == nil {
		return checkpointBody{}
	}
	return checkpointBody{CheckpointPaths: c.Paths, CheckpointEverySeconds: c.Every.Seconds()}
}

// checkpoint returns the checkpoint of a task, or nil if it has none.
func (b *checkpointBody) checkpoint() (*tasks.Checkpoint, error) {
	seconds := b.CheckpointEverySeconds
	switch {
	case seconds < 0 || seconds > maxCheckpointSeconds:
		return nil, BadTask("invalid task.checkpoint_every_seconds %v: expected %v to %.0f", seconds, tasks.MinCheckpointEvery.Seconds(), maxCheckpointSeconds)
	case len(b.CheckpointPaths) > 0:
		return &tasks.Checkpoint{Paths: b.CheckpointPaths, Every: time.Duration(math.Ceil(seconds * float64(time.Second)))}, nil
	case seconds > 0:
		return nil, BadTask("task.checkpoint_every_seconds requires task.checkpoint")
	}
	return nil, nil
}

// CheckpointStatus describes the checkpoint that an agent stores for a task. If none was saved,
// only Problem is set.
type CheckpointStatus struct {
	Blob           string  `json:"blob,omitempty"` // the files, packed by package tasks/tree
	Size           int64   `json:"size,omitempty"`
	SavedAt        *Time   `json:"saved_at,omitempty"`
	AgeSeconds     float64 `json:"age_seconds"`     // by the clock of the agent that stores it
	RunningSeconds float64 `json:"running_seconds"` // total running time of the attempts that led to it
	Attempt        uint32  `json:"attempt,omitempty"`
	Worker         string  `json:"worker,omitempty"`
	Place          string  `json:"place,omitempty"`   // where its files belong on the submitting host
	Problem        string  `json:"problem,omitempty"` // why the latest state of the task is not saved
}

// checkpointStatusOf returns a checkpoint as clients see it, or nil for nil.
func checkpointStatusOf(c *tasks.SavedCheckpoint) *CheckpointStatus {
	switch {
	case c == nil:
		return nil
	case c.Blob == "":
		return &CheckpointStatus{Problem: c.Problem}
	}

	return &CheckpointStatus{
		Blob:           c.Blob,
		Size:           c.Size,
		SavedAt:        TimeOf(c.SavedAt),
		AgeSeconds:     max(0, time.Since(c.SavedAt)).Seconds(),
		RunningSeconds: c.Ran.Seconds(),
		Attempt:        c.Attempt,
		Worker:         c.Worker,
		Place:          rawtext.Escape(c.Place),
		Problem:        c.Problem,
	}
}
