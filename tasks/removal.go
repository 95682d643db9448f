package tasks

import (
	"cmp"
	"fmt"
	"time"
)

// Removal says when and why an agent has removed an ended job, or files, values or output of it.
type Removal struct {
	At     time.Time     `json:"at"`
	Reason RemovalReason `json:"reason"`
}

// RemovalReason is the cause of a Removal. Later releases may add values.
type RemovalReason string

// The values of RemovalReason.
const (
	RemovedForAge    RemovalReason = "age"
	RemovedForNumber RemovalReason = "number"
	RemovedForBytes  RemovalReason = "bytes"
	RemovedForDisk   RemovalReason = "disk"
	RemovedOnRequest RemovalReason = "request"
)

var removalTexts = map[RemovalReason]string{
	RemovedForAge:    "it was older than -retain",
	RemovedForNumber: "the agent had more ended tasks than -retain-tasks",
	RemovedForBytes:  "the agent had more results than -retain-bytes",
	RemovedForDisk:   "the agent's disk was full",
	RemovedOnRequest: "a user or a program requested it",
}

// String returns words that follow "removed", such as: at 2026-01-05T08:00:00Z, because the disk of the agent was full.
func (r Removal) String() string {
	why := cmp.Or(removalTexts[r.Reason], "of "+Line(string(r.Reason)))
	return fmt.Sprintf("at %s, because %s", r.At.UTC().Format(time.RFC3339), why)
}
