package workdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// Tools such as CMake store a project's path in the files that they generate. So when a project
// can't be mounted, its successive tasks get the same "stable path". That path is next to the root
// rather than inside it, because the root's name changes each time the agent starts:
//
//	project-KEY-N/       exists while an attempt holds it
//	project-KEY-N/ROOT   an empty file with the name of the root, for FreeStablePaths
//	project-KEY-N/task/  HOME, with the copy of the project
//
// These are the project's usual paths. A task waits for the one that is in use in its files (see
// package pathuse). Otherwise it prefers one that its files mention, and then the lowest free number.
//
// Tasks of a list that run side by side can't share a path, so they get project-KEY-side-N instead,
// with a number above all that are in use in their files. Their results therefore never make a later
// task wait, or lead it into another task's copy. While they run, an empty file stands at the usual
// path unless a task holds it, so that following that path fails rather than recreates it.

const (
	stablePrefix   = "project-"
	stableKeyChars = 12
	sideSuffix     = "-side"
)

// These are shared by all workers in the process.
var (
	holders       pathHolders
	storedNumbers pathNumbers
)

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
func runAtStablePath(ctx context.Context, cfg *Config, a *tasks.Attempt, runIn func(View) tasks.Outcome) (out tasks.Outcome) {
	name := stablePrefix + cfg.keyOfCaches(a)[:stableKeyChars]
	if a.Task.Callee != nil { // an idle interpreter must not occupy the path of the next build
		name += "-calls"
	}

	var stored storedPaths
	if a.Task.Callee == nil {
		stored = storedNumbers.find(ctx, a, name)
	}

	step := fmt.Sprintf(waitsForPath, stored.file)
	if dirs := a.Task.Project.CacheDirs; len(dirs) > 0 && stored.used == 0 { // the directories may contain the path too
		stored.used = 1
		stored.file = dirs[0]
		step = "is waiting for another task of this project, which has the path that -cache-dir needs"
	}

	prefix := filepath.Join(filepath.Dir(cfg.Root), name)
	usual := pathKey{cfg.Root, numbered(prefix, cmp.Or(stored.used, stored.mentioned, 1))}

	var dir string
	var err error
	switch {
	case stored.used > 0:
		if postponed, err := awaitPath(ctx, a, usual, step); postponed {
			return tasks.Outcome{}
		} else if err != nil {
			return unready(ctx, err)
		}
		if dir, err = makeStablePath(usual.root, usual.dir); err != nil {
			text := fmt.Sprintf("work directory, whose path %.200q contains", stored.file)
			return unready(ctx, internal(text, err))
		}

	case a.SideBySide && a.Task.Callee == nil:
		defer holders.block(usual)()
		dir, err = claimStablePath(cfg.Root, prefix+sideSuffix, stored.highestSide+1)

	default:
		if holders.take(usual) {
			dir, _ = makeStablePath(usual.root, usual.dir)
		}
		if dir == "" {
			dir, err = claimStablePath(cfg.Root, prefix, 1)
		}
	}

	if err != nil {
		// Windows refuses a name that is still being removed. Any path is better than none, and
		// RunIn reports the error if it persists.
		return runIn(View{Sub: ProjectName})
	}
	defer endStablePath(kept.Of(ctx, a), pathKey{cfg.Root, dir}, &out)

	view := View{Path: filepath.Join(dir, upperName), Sub: ProjectName, isStable: true}
	return runIn(view)
}

func numbered(prefix string, number int) string { return prefix + "-" + strconv.Itoa(number) }

// waitsForPath is the status of an attempt that is waiting for a stable path, as in "n2 is waiting
// for ...".
const waitsForPath = "is waiting for another task of this project, because %.200q contains that task's path; " +
	"hint: to run both at once, leave that file out with -exclude"

// awaitPath takes the stable path that is in use in the attempt's files, with the status step. If another
// attempt holds the path, awaitPath waits for it, or else postpones the attempt and returns true.
func awaitPath(ctx context.Context, a *tasks.Attempt, path pathKey, step string) (isPostponed bool, _ error) {
	key := attemptKey{a.ID, a.N}
	ready := holders.request(path, key)
	if ready == nil {
		return false, nil
	}

	wait := &tasks.Postponement{
		Step:  step,
		Ready: ready,
		End:   func() { holders.withdraw(path, key) },
	}
	if a.Postpone != nil {
		a.Postpone(wait)
		return true, nil
	}

	if err := awaitInSlot(ctx, a, wait); err != nil {
		wait.End()
		return false, err
	}
	holders.request(path, key)
	return false, nil
}

func awaitInSlot(ctx context.Context, a *tasks.Attempt, p *tasks.Postponement) error {
	if a.Waiting != nil {
		a.Waiting(p.Step)
		defer a.Waiting("")
	}

	select {
	case <-p.Ready:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// endStablePath removes the directory of an attempt that has ended, unless remains keeps it because
// the task failed. The path becomes free once the directory is gone. A kept directory is given up
// when another task needs its path.
func endStablePath(remains *kept.Remains, held pathKey, out *tasks.Outcome) {
	// The remains may be removed at any time, and the path must not be marked as kept after that.
	var mu sync.Mutex
	isReleased := false

	cleanUp(remains, func() error {
		err := taskfs.RemoveAll(held.dir)

		mu.Lock()
		defer mu.Unlock()
		isReleased = true
		holders.release(held)
		return err
	}, out)

	mu.Lock()
	isKept := !isReleased && remains != nil && kept.IsFailure(out.Code)
	isWanted := isKept && holders.noteKept(held, remains.GiveUp)
	mu.Unlock()

	if isWanted {
		remains.GiveUp()
	}
}

// claimStablePath creates an attempt's directory at the first free path of the form prefix-N, where
// N is at least first. The caller must release the path.
func claimStablePath(root, prefix string, first int) (string, error) {
	for number := first; ; number++ {
		path := pathKey{root, numbered(prefix, number)}
		if !holders.take(path) {
			continue
		}
		if dir, err := makeStablePath(root, path.dir); !errors.Is(err, fs.ErrExist) {
			return dir, err
		}
	}
}

// makeStablePath makes the directory for a path that the caller has taken. After an error the path is released. The error is
// fs.ErrExist if the directory belongs to another agent, or cannot be cleared.
func makeStablePath(root, dir string) (_ string, err error) {
	defer func() {
		if err != nil {
			holders.release(pathKey{root, dir})
		}
	}()

	if err := taskfs.MakeRoot(root); err != nil {
		return "", err
	}

	err = os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrExist) && !isOfOtherRoot(dir, root) { // a tool recreated it by following a stored path
		taskfs.RemoveAll(dir) // if this fails, so does Mkdir
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		return "", err
	}

	if err := markStablePath(dir, root); err != nil {
		return "", errors.Join(err, taskfs.RemoveAll(dir))
	}
	return dir, nil
}

// isOfOtherRoot reports whether a stable path is marked as belonging to another root that still
// exists. It is also true for an empty directory, which another agent may be about to mark.
func isOfOtherRoot(dir, root string) bool {
	entries, err := os.ReadDir(dir)
	if err != nil && isPlaceholder(dir) {
		return false
	}

	return len(entries) == 0 || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		other := filepath.Join(filepath.Dir(root), e.Name())
		_, err := os.Lstat(other)
		return e.Type().IsRegular() && other != root && err == nil
	})
}

// isPlaceholder reports whether a stable path is occupied by the empty file that blocks it.
func isPlaceholder(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.Mode().IsRegular()
}

// markStablePath marks a new directory as belonging to root, and lets the task's user pass through
// it.
func markStablePath(dir, root string) error {
	if err := os.WriteFile(markOfRoot(dir, root), nil, 0o600); err != nil {
		return err
	}
	return os.Chmod(dir, 0o711)
}

func markOfRoot(dir, root string) string { return filepath.Join(dir, filepath.Base(root)) }

// FreeStablePaths moves the project copies that root's attempts have left next to root into root
// itself. The next agent can then use their paths while root is still being removed. Errors are
// ignored, since they only leave a path unavailable.
func FreeStablePaths(root string) {
	parent := filepath.Dir(root)
	entries, _ := os.ReadDir(parent)

	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), stablePrefix) {
			continue
		}

		dir := filepath.Join(parent, e.Name())
		if _, err := os.Lstat(markOfRoot(dir, root)); err == nil || e.Type().IsRegular() {
			os.Rename(dir, filepath.Join(root, e.Name()))
		}
	}
}
