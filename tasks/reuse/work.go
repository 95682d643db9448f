package reuse

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// WorkOf returns t reduced to the fields that decide whether it can resume from a checkpoint. A new
// field is included if it is part of the reuse key.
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

// restoreStoredParts copies back to work the incidental fields of t that are covered by the digests
// in existing checkpoints. Never add to this list.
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

	work.Metadata = t.Metadata
	for _, key := range []taskmeta.Key{
		taskmeta.Sent, taskmeta.GitRefs, taskmeta.ReuseKey, taskmeta.Occurrence, taskmeta.NotReused, taskmeta.ResultHere,
	} {
		if value, found := t.Notes[key]; found {
			work.Notes[key] = value
		}
	}
}
