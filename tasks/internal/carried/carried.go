// Package carried keeps account of the files that a checkpoint carries from one attempt to the next.
//
// The names of these files are stored apart from their contents. So when a layer is gone, or has no room, its files become
// tasks.CheckpointResults.Lost. A later attempt takes a file off that list by making it again. An attempt that ends with files on
// the list fails.
package carried

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
)

// Files returns the files that the layers of r give.
func Files(r *tasks.CheckpointResults) (all tasks.FileNames) {
	for i := range r.Layers {
		all = Union(all, filesOfLayer(r, i))
	}
	return all
}

// HasFiles reports whether the layers of r, which may be nil, give a file.
func HasFiles(r *tasks.CheckpointResults) bool {
	if r == nil {
		return false
	}

	for i := range r.Layers {
		if !filesOfLayer(r, i).IsEmpty() {
			return true
		}
	}
	return false
}

func filesOfLayer(r *tasks.CheckpointResults, i int) tasks.FileNames {
	if len(r.LayerFiles) != len(r.Layers) { // release 6 has saved it
		return tasks.FileNames{More: true}
	}
	return r.LayerFiles[i]
}

// Without returns r, which may be nil, without some of its blobs. It calls isMissing once for each, in the order of Parts.
func Without(r *tasks.CheckpointResults, isMissing func(tasks.Content) bool) *tasks.CheckpointResults {
	if r == nil {
		return nil
	}

	rest := *r
	rest.Layers = nil
	rest.LayerFiles = nil

	for i, layer := range r.Layers {
		if isMissing(layer) {
			AddLost(&rest, filesOfLayer(r, i))
			continue
		}

		rest.Layers = append(rest.Layers, layer)
		rest.LayerFiles = append(rest.LayerFiles, filesOfLayer(r, i))
	}

	if output := r.Output.Bytes; output != nil && isMissing(*output) {
		return rest.WithoutOutput()
	}
	return &rest
}

// AddLost adds files to r.Lost. It also sets the flag that release 6 understands.
func AddLost(r *tasks.CheckpointResults, files tasks.FileNames) {
	r.Lost = Union(r.Lost, files)
	r.LacksFiles = r.LacksFiles || !files.IsEmpty()
}

// Fail turns a success into a failure if it lacks files. Another attempt would continue from the same state, so the failure is final.
func Fail(o *tasks.Outcome, lost tasks.FileNames) {
	if o.Code != tasks.OK || lost.IsEmpty() {
		return
	}

	o.Code = tasks.Failed
	o.Fault = tasks.FaultFinal
	o.Text = wording.LostResults(lost)
	o.Cause = &tasks.Cause{Code: tasks.CauseResultsLost}
	o.Temp = nil
	o.TempDirs = nil
}
