package workdir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// original describes what is at a project's path on a worker that can't mount the project there:
// either the submitter's real directory, or nothing. It matters because tools such as CMake store
// that path, and would follow it out of the task's copy.
type original struct {
	paths      []string            // the project's paths on the submitter's host
	protection *sandbox.Protection // blocks writes to the real directory; nil if unneeded or unsupported
	isExposed  bool                // the task can write to the real directory
	search     *pathSearch
}

// pathSearch looks for a file that contains the path of its project. The tasks of a job share it.
type pathSearch struct {
	once  sync.Once
	found atomic.Value // the name of the file, or ""
}

type searchKey struct {
	path   string
	sentAt int64
}

type originalKey struct{}

// originalOf returns the original for a task whose project can't be mounted at the submitter's
// path. It returns nil for a task in an image.
func (ps *Projects) originalOf(t *tasks.Task) *original {
	if ps == nil || t.Image != nil {
		return nil
	}

	o := &original{paths: t.Project.Paths(), search: ps.searchOf(t.Project)}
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

		err = asUser(ps.user, func() error {
			_, err := os.Stat(dir + "/.")
			return err
		})
		if info, statErr := os.Stat(dir); statErr == nil && info.IsDir() && !os.IsPermission(err) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func (ps *Projects) searchOf(p *tasks.Project) *pathSearch {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	key := searchKey{path: p.Path, sentAt: p.SentAt.UnixNano()}
	if ps.searches[key] == nil {
		if len(ps.searches) >= maxProbes {
			clear(ps.searches)
		}
		ps.searches[key] = &pathSearch{}
	}
	return ps.searches[key]
}

// withOriginal returns a context that carries o, which may be nil, to the attempt and its setup.
// They can't get it from their tasks, in which the project's path has been cleared.
func withOriginal(ctx context.Context, o *original) context.Context {
	return context.WithValue(ctx, originalKey{}, o)
}

// guardOriginal returns the protection that keeps d's programs from writing to the submitter's real
// directory, or nil. It also searches the project for files that contain that directory's path.
func (d *Dir) guardOriginal(ctx context.Context) *sandbox.Protection {
	o, _ := ctx.Value(originalKey{}).(*original)
	if o == nil {
		return nil
	}

	find := findInBuildFiles
	if o.isExposed { // the user's real files are at stake, so any file counts
		find = findStoredPath
	}
	if !d.isOfSetup() {
		o.search.once.Do(func() { o.search.found.Store(find(d.root, ".", spellings(o.paths))) })
	}
	return o.protection
}

// explain records in c that the project isn't mounted because of lack, and what follows from that.
// o may be nil. The wording of c.NoProjectPath must stay, because some commands parse it.
func (o *original) explain(c *tasks.Cause, lack error) {
	c.ProjectPathReason = lack.Error()
	if o != nil && o.protection != nil {
		c.ProjectPathReason += fmt.Sprintf("; the task may not write to %.200s itself or directly above it, so tools that have stored this path fail", o.paths[0])
	}

	c.NoProjectPath = c.ProjectPathReason
	if o == nil {
		return
	}

	c.ProjectPathFile, _ = o.search.found.Load().(string)
	if c.ProjectPathFile == "" {
		return
	}

	c.NoProjectPath += fmt.Sprintf("; %.200q contains the path %.200s", c.ProjectPathFile, o.paths[0])
	if o.isExposed {
		c.ProjectPathExposed = true
		c.NoProjectPath += ", which this worker cannot protect: the task can change your real files even if it fails, and can succeed with old results"
	}
}
