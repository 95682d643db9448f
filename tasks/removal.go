package tasks

import (
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Removal says when and why an agent removed an ended job, or removed the job's files, values or
// output.
type Removal struct {
	At     time.Time     `json:"at"`
	Reason RemovalReason `json:"reason"`
}

// RemovalReason is the reason for a Removal. Later versions may add values.
type RemovalReason string

// The values of RemovalReason.
const (
	// RemovedForAge means that the job was older than the agent's Config.Retain.
	RemovedForAge RemovalReason = "age"
	// RemovedForNumber means that the agent had more ended tasks than Config.RetainTasks.
	RemovedForNumber RemovalReason = "number"
	// RemovedForBytes means that the agent's results exceeded Config.RetainBytes.
	RemovedForBytes RemovalReason = "bytes"
	// RemovedForDisk means that the agent's disk was full.
	RemovedForDisk RemovalReason = "disk"
	// RemovedOnRequest means that a user or a program asked for the removal.
	RemovedOnRequest RemovalReason = "request"
	// RemovedForNewerJob means that the results of a later job of the same project were delivered.
	RemovedForNewerJob RemovalReason = "newer_job"
	// RemovedForNewerFailures means that three later jobs of the same project have failed.
	RemovedForNewerFailures RemovalReason = "newer_failures"
)

var removalTexts = map[RemovalReason]string{
	RemovedForAge:    "it was older than -retain",
	RemovedForNumber: "the agent had more ended tasks than -retain-tasks",
	RemovedForBytes:  "the agent had more results than -retain-bytes",
	RemovedForDisk:   "the agent's disk was full",
	RemovedOnRequest: "a user or a program requested it",

	RemovedForNewerJob:      "a later job of the project replaced them",
	RemovedForNewerFailures: "only a project's last three failed jobs keep their inputs",
}

// String returns a phrase that can follow "removed", such as "at 2026-01-05T08:00:00Z, because the
// agent's disk was full".
func (r Removal) String() string {
	why := cmp.Or(removalTexts[r.Reason], "of "+phrase.Line(string(r.Reason)))
	return fmt.Sprintf("at %s, because %s", r.At.UTC().Format(time.RFC3339), why)
}
