// Package carried tracks the output files that a checkpoint carries from one attempt to the next.
//
// A checkpoint stores these files in archives called layers, and records their names separately. So
// when a layer is missing or there is no space for it, its files can still be listed in
// tasks.CheckpointResults.Lost. A later attempt takes a file off that list by creating it again. An
// attempt fails if it ends with files still on the list.
package carried

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// Files returns the names of the files in all layers of r.
func Files(r *tasks.CheckpointResults) (all filename.List) {
	for i := range r.Layers {
		all = Union(all, filesOfLayer(r, i))
	}
	return all
}

// HasFiles reports whether any layer of r contains a file. r may be nil.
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

func filesOfLayer(r *tasks.CheckpointResults, i int) filename.List {
	if len(r.LayerFiles) != len(r.Layers) { // old copies have no names
		return filename.List{More: true}
	}
	return r.LayerFiles[i]
}

// Without returns a copy of r that omits the blobs for which isMissing is true, and lists the files
// of omitted layers as lost. It calls isMissing once for each blob, in the order of r.Parts. If r
// is nil, it returns nil.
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

// AddLost adds files to r.Lost. It also sets r.LacksFiles.
func AddLost(r *tasks.CheckpointResults, files filename.List) {
	r.Lost = Union(r.Lost, files)
	r.LacksFiles = r.LacksFiles || !files.IsEmpty()
}

// Fail turns a successful outcome into a failure if lost lists any files. The failure is final,
// because another attempt would resume from the same checkpoint.
func Fail(o *tasks.Outcome, lost filename.List) {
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
