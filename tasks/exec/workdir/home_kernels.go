package workdir

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
)

// kernelsLabel describes, in the output of "scagent cache", the entry for tasks without a project.
const kernelsLabel = "compiled GPU kernels"

// kernelCache is a cache in which a compiler keeps GPU kernels. The tool creates its directory.
//
// It is chosen with a variable, not with a link in HOME. These tools store absolute paths, which
// must be the same in the next task, and one of them uses TMPDIR.
type kernelCache struct {
	variable string
	name     string   // its name in the cache entry
	inHome   string   // its default place in HOME; empty if that is in TMPDIR
	movedBy  []string // other variables with which a user chooses its place
}

var kernelCaches = []kernelCache{
	{variable: "TORCHINDUCTOR_CACHE_DIR", name: "torchinductor"},
	{variable: "TRITON_CACHE_DIR", name: "triton", inHome: ".triton/cache", movedBy: []string{"TRITON_HOME"}},
	{variable: "CUPY_CACHE_DIR", name: "cupy", inHome: ".cupy/kernel_cache"},
	{variable: "CUDA_CACHE_PATH", name: "cuda", inHome: ".nv/ComputeCache"},
}

// hasOwnPlace reports whether the task, its setup or its worker has chosen the place of a cache.
func (d *Dir) hasOwnPlace(c kernelCache, t *tasks.Task) bool {
	isSet := func(name string) bool { return HasVariable(t.Env, name) || HasVariable(d.cfg.Env, name) }
	if c.inHome != "" && (t.HostHome || isSet("HOME") || d.isPrepared(c.inHome)) {
		return true
	}
	return isSet(c.variable) || slices.ContainsFunc(c.movedBy, isSet)
}

// isPrepared reports whether a setup has created a name in HOME.
func (d *Dir) isPrepared(name string) bool {
	return d.view != nil && slices.ContainsFunc(slices.Concat(d.view.Below, d.view.Lower), func(dir string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// keepKernels lets the kernels that a task compiles outlast it. A project has its own, and an
// owner's other tasks have an entry for each GPU. The caller must call release after the
// task's programs have ended.
func (d *Dir) keepKernels(ctx context.Context, a *execution.Attempt, s *process.Spec) (release func()) {
	dir, release := d.holdKernels(ctx, a)
	if dir == "" {
		return release
	}

	// Without links in HOME, nothing else has given the directory to the user.
	if u := d.cfg.User; u != nil && d.caches == nil {
		if err := os.Lchown(dir, int(u.UID), int(u.GID)); err != nil {
			return release // the task compiles in its own directories
		}
	}

	d.cacheFiles = dir
	if a.Task.Image != nil {
		dir = sandbox.CachesDir
	}

	for _, c := range kernelCaches {
		if !d.hasOwnPlace(c, a.Task) {
			s.Env = append(s.Env, c.variable+"="+path.Join(dir, c.name))
		}
	}
	return release
}

// holdKernels returns the directory for an attempt's kernels, or "" if they aren't kept.
func (d *Dir) holdKernels(ctx context.Context, a *execution.Attempt) (dir string, release func()) {
	nothing := func() {}
	if d.isOfSetup() { // its files must be self-contained
		return "", nothing
	}
	if held := heldCachesOf(ctx); held != nil {
		return held.Files(), nothing
	}
	if len(a.GPUs) == 0 || d.cfg.HomeCaches == nil {
		return "", nothing
	}

	// An entry can't be evicted while any task holds it, so tasks that run side by side don't share one.
	key := d.cfg.keyOfOwner(a, fmt.Sprint("kernels ", a.GPUs[0]), identifyAcrossProjects)
	hold, err := acquireEmpty(ctx, d.cfg.HomeCaches.dirs, key, labelOfCaches(a.Task, kernelsLabel))
	if err != nil {
		return "", nothing // a task works without caches too
	}
	return dircache.Kept(hold.Dir()), hold.Release
}
