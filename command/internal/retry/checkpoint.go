package retry

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// warnOfCheckpoint warns if a file that the retry uploads will be overwritten by the job's saved
// checkpoint. paths are the job's -checkpoint paths.
func (r *retrier) warnOfCheckpoint(ctx context.Context, job tasks.ID, paths []string) {
	name := firstInCheckpoint(r.sent, paths)
	if name == "" {
		return
	}

	saved, err := r.client.Checkpoints(ctx, job)
	hasCopy := func(t api.TaskStatus) bool { return t.Checkpoint != nil && t.Checkpoint.Blob != "" }
	if err == nil && !slices.ContainsFunc(saved, hasCopy) {
		return
	}

	r.env.Warn("the saved checkpoint of %s overrides the %s that you uploaded; hint: to start from your copy, cancel this retry and submit the job again",
		job.Short(), printable.Text(name))
}

// firstInCheckpoint returns the name of the first uploaded file that is at or below one of the
// checkpoint's paths, or "".
func firstInCheckpoint(sent []transfer.InputFile, paths []string) string {
	for _, saved := range paths {
		saved = path.Clean(saved)

		for _, in := range sent {
			if _, isInside := nameBelow(saved, in.Name); isInside {
				return in.Name
			}
			if dirHas(in, saved) {
				return saved
			}
		}
	}
	return ""
}

// dirHas reports whether an uploaded directory contains the file that has the given name in the
// work directory.
func dirHas(dir transfer.InputFile, name string) bool {
	below, isInside := nameBelow(dir.Name, name)
	if !isInside {
		return false
	}

	_, err := os.Lstat(filepath.Join(dir.Path, filepath.FromSlash(below)))
	return err == nil
}

// nameBelow returns name relative to dir, if it is dir or lies below it.
func nameBelow(dir, name string) (below string, isInside bool) {
	switch dir {
	case ".":
		return name, true
	case name:
		return ".", true
	}
	return strings.CutPrefix(name, dir+"/")
}
