package workdir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/project"
)

// original describes what is at a project's path on a worker that can't mount the project there:
// either the submitter's real directory, or nothing. It matters because tools such as CMake store
// that path, and would follow it out of the task's copy.
type original struct {
	paths      []string            // the project's paths on the submitter's host
	protection *sandbox.Protection // blocks writes to the real directory; nil if unneeded or unsupported
	isExposed  bool                // the task can write to the real directory
}

type originalKey struct{}

// originalOf returns the original for a task whose project can't be mounted at the submitter's
// path. It returns nil for a task in an image.
func (ps *Projects) originalOf(t *tasks.Task) *original {
	if ps == nil || t.Image != nil {
		return nil
	}

	o := &original{paths: t.Project.Paths()}
	switch dirs := ps.reachableDirs(o.paths); {
	case len(dirs) == 0:
	case ps.canProtect():
		o.protection = &sandbox.Protection{Dirs: dirs, Except: ps.private}
	default:
		o.isExposed = true
	}
	return o
}

// reachableDirs returns the paths that lead to a directory that the task's user can enter, with
// symbolic links resolved.
func (ps *Projects) reachableDirs(paths []string) (dirs []string) {
	for _, at := range paths {
		dir, err := filepath.EvalSymlinks(at)
		if err != nil || !filepath.IsAbs(dir) {
			continue
		}

		err = process.AsUser(ps.user, func() error {
			_, err := os.Stat(dir + "/.")
			return err
		})
		if info, statErr := os.Stat(dir); statErr == nil && info.IsDir() && !os.IsPermission(err) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// withOriginal returns a context that carries o, which may be nil, to the attempt and its setup.
// They can't get it from their tasks, in which the project's path has been cleared.
func withOriginal(ctx context.Context, o *original) context.Context {
	return context.WithValue(ctx, originalKey{}, o)
}

// protectionOf returns the protection that keeps an attempt's programs from writing to the
// submitter's real directory, or nil.
func protectionOf(ctx context.Context) *sandbox.Protection {
	if o, _ := ctx.Value(originalKey{}).(*original); o != nil {
		return o.protection
	}
	return nil
}

// checkExposure returns an error if t could change the submitter's real directory by following a
// path that is stored in its files. o may be nil.
func (o *original) checkExposure(t *tasks.Task) error {
	file := project.PathStoredIn(t)
	if o == nil || !o.isExposed || file == "" {
		return nil
	}

	return fmt.Errorf("%q contains the project's absolute path, through which the task could change your real files "+
		"instead of its copy; hint: %s", file, project.AdviceOnStoredPath(file))
}

// explain records in c that the project of t isn't mounted because of lack, and what follows from
// that. o may be nil. The wording of c.NoProjectPath must stay, because some commands parse it.
func (o *original) explain(c *tasks.Cause, t *tasks.Task, lack error) {
	c.ProjectPathReason = lack.Error()
	if o != nil && o.protection != nil {
		c.ProjectPathReason += fmt.Sprintf("; the task may not write to %.200s itself or directly above it, so tools that have stored this path fail", o.paths[0])
	}

	c.NoProjectPath = c.ProjectPathReason
	c.ProjectPathFile = project.PathStoredIn(t)
	if c.ProjectPathFile != "" {
		c.NoProjectPath += fmt.Sprintf("; %.200q contains the path %.200s", c.ProjectPathFile, t.Project.Path)
	}
}
