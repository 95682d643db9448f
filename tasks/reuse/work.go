package reuse

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// WorkOf returns the parts of a task that decide whether a checkpoint fits it. A new field counts if it counts for the key.
func WorkOf(t tasks.Task) tasks.Task {
	work := withoutIncidentals(t)
	restoreStoredParts(&work, &t)

	work.Inputs = slices.Clone(work.Inputs)
	for i := range work.Inputs {
		work.Inputs[i].ModTime = time.Time{}
		work.Inputs[i].Holder = ""
	}
	return work
}

// restoreStoredParts adds the incidental parts that the digests of stored checkpoints cover. This list never grows.
func restoreStoredParts(work, t *tasks.Task) {
	work.InputText = t.InputText
	work.By = t.By
	work.Owner = t.Owner
	work.FileValue = t.FileValue
	work.Inputs = t.Inputs
	work.JobInputs = t.JobInputs
	work.Image = t.Image

	if t.Callee != nil {
		work.Callee.OwnInputs = t.Callee.OwnInputs
		work.Callee.OwnEnv = t.Callee.OwnEnv
	}
	if t.Setup != nil {
		work.Setup.Timeout = t.Setup.Timeout
	}

	for _, key := range []string{
		tasks.TraceParent, tasks.TraceState, taskmeta.Sent, taskmeta.GitRefs,
		taskmeta.ReuseKey, taskmeta.Occurrence, taskmeta.NotReused, taskmeta.ResultHere,
	} {
		if value, found := t.Metadata[key]; found {
			work.Metadata[key] = value
		}
	}
}
