package worker

import (
	"context"
	"io/fs"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Package prefetch fills a link with larger files, and gets fewer files in one round trip.
const (
	maxGatheredBytes = 64 << 10
	minGatheredFiles = 17
)

func isSmallTemp(c tasks.Content) bool { return c.Holder != "" && c.Size <= maxGatheredBytes }

// gatheredInputsOf returns the inputs of t and of its setup that travel as trees.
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

// singleInputsOf is inputsOf without those that travel as trees.
func singleInputsOf(t *tasks.Task) []tasks.Content {
	if gatheredInputsOf(t) == nil {
		return inputsOf(t)
	}
	return slices.DeleteFunc(inputsOf(t), isSmallTemp)
}

// gatherTemp fetches all small temporary inputs of a, when it misses the first.
func (w *Worker) gatherTemp(ctx context.Context, a *attempt, missing *tasks.Content) {
	if w.cfg.GatherTemp == nil || !isSmallTemp(*missing) {
		return
	}
	if wasGathered := a.gathered.Swap(true); !wasGathered {
		w.cfg.GatherTemp(ctx, a.master, gatheredInputsOf(a.task))
	}
}

// separateTempDirs moves the directories that a runner has collected to TempDirs. Older masters take them for files.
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
