package workdir

import (
	"errors"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/execution"
)

// minClaimedBlob is the size below which a download needs no claim on the disk.
const minClaimedBlob = 48 << 10

// needOf returns the disk space that an attempt needs for downloading its inputs and copying them.
func needOf(a *execution.Attempt) laidout.Need {
	t := a.Task
	need := laidout.Need{Attempt: a, CopyBytes: inputBytes(t), MustStay: mustStay(a)}

	contents := append(partsOf(t), t.Tree)
	for i := range t.Inputs {
		contents = append(contents, &t.Inputs[i].Content)
	}

	for _, c := range contents {
		if c == nil || c.Blob == "" || c.Size < minClaimedBlob || a.IsPinned != nil && a.IsPinned(c.Blob) {
			continue
		}
		if need.Blobs == nil {
			need.Blobs = map[string]int64{}
		}
		need.Blobs[c.Blob] = c.Size
	}
	return need
}

// mustStay reports whether an attempt can't go back to its master. One that reads live input would
// lose a part of it, and a git task treats each failure as that of its clone.
func mustStay(a *execution.Attempt) bool { return a.Postpone == nil || a.Task.URL != "" }

// inputBytes returns the size of the inputs of a task.
func inputBytes(t *tasks.Task) (bytes int64) {
	if t.Tree != nil {
		bytes = t.Tree.Len()
	}
	for i := range t.Inputs {
		bytes += max(0, t.Inputs[i].Len())
	}
	return bytes
}

// handedBack is the outcome of an attempt whose files don't fit while the other attempts are running.
// why is laidout.ErrNoSpace or wraps it.
func handedBack(why error) tasks.Outcome {
	cause := &tasks.Cause{Code: tasks.CauseNoSpace}
	if refusal, ok := errors.AsType[*laidout.NoSpaceError](why); ok && !refusal.Behind.IsZero() {
		cause.Behind = refusal.Behind.String()
	}
	return tasks.Outcome{Code: tasks.Busy, Fault: tasks.FaultStart, Text: why.Error(), Cause: cause}
}

// isCrowdedOut reports whether an attempt has filled the disk before its program started, and may
// fit once the other attempts have ended.
func (c *Config) isCrowdedOut(a *execution.Attempt, out *tasks.Outcome) bool {
	wasFull := out.Fault == tasks.FaultStart && out.Cause.Is(tasks.CauseDiskFull)
	return wasFull && !mustStay(a) && c.Layouts.IsShared(a)
}
