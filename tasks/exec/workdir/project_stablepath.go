package workdir

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/stablepath"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// stableKeyChars is the length of KEY in the name of a stable path.
const stableKeyChars = 12

// needsStablePath reports whether a task whose project can't be mounted runs at a stable path. An image
// has a fixed path of its own. A setup's path changes with its inputs, which matters only to a cache directory.
func needsStablePath(t *tasks.Task) bool {
	return t.Image == nil && (t.Setup == nil || len(t.Project.CacheDirs) > 0)
}

type stablePathKey struct{}

// StablePathOf returns the View.Path that an attempt must use, or "" if any will do. It applies to the
// contexts that Run passes to Environments.
func StablePathOf(ctx context.Context) string {
	path, _ := ctx.Value(stablePathKey{}).(string)
	return path
}

// runAtStablePath runs an attempt whose project can't be mounted at the submitter's path, in a
// directory that its project's other tasks get too. a's Project.Path must still be set. runIn runs
// the attempt in a view.
func runAtStablePath(ctx context.Context, cfg *Config, a *execution.Attempt, runIn func(View) tasks.Outcome) (out tasks.Outcome) {
	name := stablepath.Prefix + cfg.keyOfCaches(a)[:stableKeyChars]
	if a.Task.Callee != nil { // an idle interpreter must not occupy the path of the next build
		name += "-calls"
	}

	var stored stablepath.Stored
	if a.Task.Callee == nil {
		stored = stablepath.Find(name, partsOf(a.Task), looseFilesOf(a.Task), func(c *tasks.Content) (io.ReadCloser, error) {
			return openContent(context.WithoutCancel(ctx), a, c, projectContents)
		})
	}

	step := fmt.Sprintf(waitsForPath, stored.File)
	if dirs := a.Task.Project.CacheDirs; len(dirs) > 0 && stored.Used == 0 { // the directories may contain the path too
		stored.Used = 1
		stored.File = dirs[0]
		step = "is waiting for another task of this project, which has the path that -cache-dir needs"
	}

	usual := stablepath.Numbered(cfg.Root, name, cmp.Or(stored.Used, stored.Mentioned, 1))

	held := usual
	var err error
	switch {
	case stored.Used > 0:
		if postponed, err := awaitPath(ctx, a, usual, step); postponed {
			return tasks.Outcome{}
		} else if err != nil {
			return unready(ctx, err)
		}
		if err := usual.Make(); err != nil {
			text := fmt.Sprintf("work directory, whose path %.200q contains", stored.File)
			return unready(ctx, internal(text, err))
		}

	case a.SideBySide && a.Task.Callee == nil:
		defer usual.Block()()
		held, err = stablepath.Claim(cfg.Root, name+stablepath.SideSuffix, stored.HighestSide+1)

	default:
		isMade := false
		if usual.Take() {
			isMade = usual.Make() == nil
		}
		if !isMade {
			held, err = stablepath.Claim(cfg.Root, name, 1)
		}
	}

	if err != nil {
		// Windows refuses a name that is still being removed. Any path is better than none, and
		// RunIn reports the error if it persists.
		return runIn(View{Sub: ProjectName})
	}
	defer endStablePath(kept.Of(ctx, a), held, &out)

	view := View{Path: filepath.Join(held.Dir, upperName), Sub: ProjectName, isStable: true}
	return runIn(view)
}

// waitsForPath is the status of an attempt that is waiting for a stable path, as in "n2 is waiting
// for ...".
const waitsForPath = "is waiting for another task of this project, because %.200q contains that task's path; " +
	"hint: to run both at once, leave that file out with -exclude"

// awaitPath takes the stable path that is in use in the attempt's files, with the status step. If another
// attempt holds the path, awaitPath waits for it, or else postpones the attempt and returns true.
func awaitPath(ctx context.Context, a *execution.Attempt, wanted stablepath.Path, step string) (isPostponed bool, _ error) {
	key := attemptKey{a.ID, a.N}
	ready := wanted.Request(key)
	if ready == nil {
		return false, nil
	}

	wait := &execution.Postponement{
		Step:  step,
		Ready: ready,
		End:   func() { wanted.Withdraw(key) },
	}
	if isPostponed, err := postponeOrWait(ctx, a, wait); isPostponed || err != nil {
		return isPostponed, err
	}
	wanted.Request(key)
	return false, nil
}

// postponeOrWait postpones an attempt if it can, and otherwise waits in its slot. It ends p after an error.
func postponeOrWait(ctx context.Context, a *execution.Attempt, p *execution.Postponement) (isPostponed bool, _ error) {
	if a.Postpone != nil {
		a.Postpone(p)
		return true, nil
	}

	if a.Waiting != nil {
		a.Waiting(p.Step)
		defer a.Waiting("")
	}

	select {
	case <-p.Ready:
		return false, nil
	case <-ctx.Done():
		p.End()
		return false, context.Cause(ctx)
	}
}

// endStablePath removes the directory of an attempt that has ended, unless remains keeps it because
// the task failed. The path becomes free once the directory is gone. A kept directory is given up
// when another task needs its path.
func endStablePath(remains *kept.Remains, held stablepath.Path, out *tasks.Outcome) {
	// The remains may be removed at any time, and the path must not be marked as kept after that.
	var mu sync.Mutex
	isReleased := false

	cleanUp(remains, func() error {
		err := taskfs.RemoveAll(held.Dir)

		mu.Lock()
		defer mu.Unlock()
		isReleased = true
		held.Release()
		return err
	}, out)

	mu.Lock()
	isKept := !isReleased && remains != nil && kept.IsFailure(out.Code)
	isWanted := isKept && held.NoteKept(remains.GiveUp)
	mu.Unlock()

	if isWanted {
		remains.GiveUp()
	}
}

// FreeStablePaths calls stablepath.Free for a root that an earlier agent has left.
func FreeStablePaths(root string) { stablepath.Free(root) }
