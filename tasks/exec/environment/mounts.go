package environment

import (
	"os"
	"path"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// MountRules limit which host directories tasks can mount in their images.
type MountRules struct {
	// Resolve returns a directory's path with symbolic links resolved, or an error if mounting it
	// isn't allowed. If Resolve is nil, all directories are allowed.
	Resolve func(dir string) (string, error)
	// Private lists the absolute paths of files and directories that no mount may expose.
	Private []string
}

// hostDirs checks a task's mounts against the rules, and returns the directories to mount. After an
// error, this worker gets no more tasks of the run, unless it was only short of files or memory
// (process.MountFailure).
func (r *MountRules) hostDirs(t *tasks.Task) ([]sandbox.HostDir, error) {
	var dirs []sandbox.HostDir
	for _, m := range t.Mounts {
		d := sandbox.HostDir{Name: m.Dir, Target: path.Clean(m.Target())}

		var err error
		if d.Source, err = r.sourceOf(m.Dir); err != nil {
			return nil, process.MountFailure(d.Failure(err))
		}
		dirs = append(dirs, d)
	}
	return dirs, nil
}

// sourceOf resolves the symbolic links in a directory's path. It returns an error if the directory
// can't be reached or the rules forbid mounting it.
func (r *MountRules) sourceOf(dir string) (string, error) {
	resolved, err := r.Resolve(dir)
	if err != nil {
		return "", sandbox.ExplainSource(err)
	}

	// The sandbox repeats these checks, but failing here saves unpacking the image.
	if _, err := os.Stat(resolved + "/."); err != nil {
		return "", sandbox.ExplainSource(err)
	}
	return resolved, sandbox.CheckExposure(resolved, r.Private)
}

// MountMismatch returns the reason why this worker can't mount one of the directories, or the zero
// value if it can mount them all. It ignores shortages of file descriptors or memory, which are
// temporary. It may block for as long as the file system does.
//
// It checks with the agent's permissions, so a directory that only the task's user can't enter
// fails later, in the sandbox.
func (c *Cache) MountMismatch(mounts []tasks.Mount) tasks.Mismatch {
	for _, m := range mounts {
		if _, err := c.cfg.Mounts.sourceOf(m.Dir); err != nil && !process.Exhausted(err) {
			return tasks.Mismatch{Code: tasks.MismatchNoMount, Needs: m.Dir, Detail: err.Error()}
		}
	}
	return tasks.Mismatch{}
}
