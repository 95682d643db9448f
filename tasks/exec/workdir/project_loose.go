package workdir

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/internal/filetimes"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
)

// A project's loose files (see project.LooseFiles) are placed like any other input, but count as
// files of the project.

// looseFilesOf returns the loose files of a task and of its setup.
func looseFilesOf(t *tasks.Task) (all []tasks.Input) {
	for _, layer := range sentLayers(t) {
		all = append(all, project.LooseFiles(layer.Inputs)...)
	}
	return all
}

// describeLooseFiles lists loose files for the plan of file times, as if they were a part.
func describeLooseFiles(files []tasks.Input) (part filetimes.Part) {
	id := sha256.New()
	for _, in := range files {
		sent := in.ModTime.UnixNano()
		part.Files = append(part.Files, filetimes.File{Name: in.Name, Size: in.Len(), Sum: crc32.ChecksumIEEE([]byte(in.Blob)), Sent: sent})
		fmt.Fprintf(id, "%q %s %d\n", in.Name, in.Blob, sent)
	}

	part.ID = fmt.Sprintf("%x", id.Sum(nil))
	return part
}

// withPlannedTimes returns a copy of the attempt whose loose files have their planned times.
func withPlannedTimes(ctx context.Context, a *execution.Attempt) *execution.Attempt {
	times := taskTimesOf(ctx)
	if !times.hasPlan() || len(project.LooseFiles(a.Task.Inputs)) == 0 {
		return a
	}

	t := *a.Task
	t.Inputs = slices.Clone(t.Inputs)
	loose := project.LooseFiles(t.Inputs)
	for i, in := range loose {
		loose[i].ModTime = times.of(in.Name, in.ModTime)
	}

	own := *a
	own.Task = &t
	return &own
}
