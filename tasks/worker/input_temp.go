package worker

import (
	"context"
	"io/fs"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Temporary inputs of up to maxGatheredBytes are fetched in bulk if a task has at least
// minGatheredFiles of them. Package prefetch handles the other cases well: larger files saturate
// the link, and fewer files take only one round trip.
const (
	maxGatheredBytes = 64 << 10
	minGatheredFiles = 17
)

func isSmallTemp(c tasks.Content) bool { return c.Holder != "" && c.Size <= maxGatheredBytes }

// gatheredInputsOf returns the small temporary inputs of t and its setup, which are fetched in bulk
// as trees. It returns nil if there are fewer than minGatheredFiles.
func gatheredInputsOf(t *tasks.Task) (files []tasks.Content) {
	inputs := t.Inputs
	if t.Setup != nil {
		inputs = slices.Concat(inputs, t.Setup.Inputs)
	}

	for _, in := range inputs {
		if isSmallTemp(in.Content) {
			files = append(files, in.Content)
		}
	}
	if len(files) < minGatheredFiles {
		return nil
	}
	return files
}

// singleInputsOf returns the inputs of t that are fetched one at a time rather than in bulk.
func singleInputsOf(t *tasks.Task) []tasks.Content {
	if gatheredInputsOf(t) == nil {
		return inputsOf(t)
	}
	return slices.DeleteFunc(inputsOf(t), isSmallTemp)
}

// gatherTemp fetches all small temporary inputs of a in bulk, the first time that one of them is
// missing.
func (w *Worker) gatherTemp(ctx context.Context, a *attempt, missing *tasks.Content) {
	if w.cfg.GatherTemp == nil || !isSmallTemp(*missing) {
		return
	}
	if wasGathered := a.gathered.Swap(true); !wasGathered {
		w.cfg.GatherTemp(ctx, a.master, gatheredInputsOf(a.task))
	}
}

// separateTempDirs moves the directories in o.Temp to o.TempDirs, as the wire has them.
func separateTempDirs(o *tasks.Outcome) {
	collected := o.Temp
	o.Temp = nil
	for _, f := range collected {
		if fs.FileMode(f.Mode).IsDir() {
			o.TempDirs = append(o.TempDirs, f)
		} else {
			o.Temp = append(o.Temp, f)
		}
	}
}
