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
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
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
// N is the number found in the project's files, or else the lowest free number.

const (
	stablePrefix   = "project-"
	stableKeyChars = 12
)

// These are shared by all workers in the process.
var (
	holders       pathHolders
	storedNumbers pathNumbers
)

// runAtStablePath runs an attempt whose project can't be mounted at the submitter's path, in a
// directory that its project's other tasks get too. a's Project.Path must still be set.
func runAtStablePath(ctx context.Context, cfg *Config, a *tasks.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	name := stablePrefix + cfg.keyOfCaches(a)[:stableKeyChars]
	if a.Task.Callee != nil { // an idle interpreter must not occupy the path of the next build
		name += "-calls"
	}

	prefix := filepath.Join(filepath.Dir(cfg.Root), name)
	var stored storedPath
	if a.Task.Callee == nil {
		stored = storedNumbers.find(ctx, a, name)
	}

	wanted := ""
	if stored.number > 0 {
		wanted = fmt.Sprintf("%s-%d", prefix, stored.number)
	}

	hasWanted, postponement := requestPath(cfg.Root, a, wanted, stored.buildFile)
	if postponement != nil && a.Postpone != nil {
		a.Postpone(postponement)
		return tasks.Outcome{}
	}
	if postponement != nil { // the attempt can't be postponed, so it waits in its slot
		defer postponement.End()
		if err := awaitInSlot(ctx, a, postponement); err != nil {
			return unready(ctx, err)
		}
		hasWanted, _ = requestPath(cfg.Root, a, wanted, stored.buildFile)
	}

	dir, err := claimStablePath(cfg.Root, prefix, wanted, hasWanted)
	if err != nil {
		// Windows refuses a name that is still being removed. Any path is better than none, and
		// RunIn reports the error if it persists.
		return RunIn(ctx, cfg, forProject(a, false), View{Sub: ProjectName}, do)
	}
	defer endStablePath(kept.Of(ctx, a), pathKey{cfg.Root, dir}, &out)

	view := View{Path: filepath.Join(dir, upperName), Sub: ProjectName}
	return RunIn(ctx, cfg, forProject(a, false), view, func(d *Dir, s *process.Spec) tasks.Outcome {
		if dir != cmp.Or(wanted, prefix+"-1") && a.Task.Callee == nil {
			d.warnOfOtherCopy(name, a.Task.Project.SentAt)
		}
		return d.WithWarnings(do(d, s))
	})
}

// waitsForPath is the status of an attempt that is waiting for a stable path, as in "n2 is waiting
// for ...".
const waitsForPath = "is waiting for another task of this project, because %.200q contains that task's path"

// requestPath takes the stable path wanted, which is stored in the attempt's files, if it is free.
// Otherwise, if the path is stored in a build file, it returns a Postponement for waiting for it.
// wanted and buildFile may be empty.
func requestPath(root string, a *tasks.Attempt, wanted, buildFile string) (isTaken bool, _ *tasks.Postponement) {
	if wanted == "" {
		return false, nil
	}

	key := attemptKey{a.ID, a.N}
	isTaken, ready := holders.request(pathKey{root, wanted}, key, a.Slots > 0 && buildFile != "")
	if ready == nil {
		return isTaken, nil
	}

	return false, &tasks.Postponement{
		Step:  fmt.Sprintf(waitsForPath, buildFile),
		Ready: ready,
		End:   func() { holders.withdraw(pathKey{root, wanted}, key) },
	}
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
// the task failed. The path becomes free once the directory is gone.
func endStablePath(remains *kept.Remains, held pathKey, out *tasks.Outcome) {
	// The remains may be removed at any time, and the path must not be marked as kept after that.
	var mu sync.Mutex
	isReleased := false

	cleanUp(remains, func() error {
		err := RemoveAll(held.dir)

		mu.Lock()
		defer mu.Unlock()
		isReleased = true
		holders.release(held)
		return err
	}, out)

	mu.Lock()
	defer mu.Unlock()
	if !isReleased && remains != nil && kept.IsFailure(out.Code) {
		holders.noteKept(held)
	}
}

// warnOfOtherCopy adds a warning if a file of the project contains a stable path, which then
// belongs to another task. It searches only once for each job.
func (d *Dir) warnOfOtherCopy(name string, sentAt time.Time) {
	search := &pathSearch{}
	if d.cfg.Projects != nil {
		search = d.cfg.Projects.searchOf(&tasks.Project{Path: name, SentAt: sentAt})
	}
	search.once.Do(func() { search.found.Store(findStoredPath(d.root, ".", [][]byte{[]byte(name + "-")})) })

	if file := search.found.Load().(string); file != "" {
		d.Warn(fmt.Sprintf("%.200q contains the path of a task that is still running or was kept by -keep-failed, "+
			"so the result may use that task's files; hint: run one task at a time, or -exclude the file", file))
	}
}

// claimStablePath creates an attempt's directory. It uses wanted if the attempt has taken that
// path, and otherwise the first free path of the form prefix-N. The caller must release the path.
func claimStablePath(root, prefix, wanted string, hasWanted bool) (string, error) {
	if hasWanted {
		if dir, err := makeStablePath(root, wanted); !errors.Is(err, fs.ErrExist) {
			return dir, err
		}
	}

	for number := 1; ; number++ {
		numbered := fmt.Sprintf("%s-%d", prefix, number)
		if !holders.take(pathKey{root, numbered}) {
			continue
		}
		if dir, err := makeStablePath(root, numbered); !errors.Is(err, fs.ErrExist) {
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

	if err := MakeRoot(root); err != nil {
		return "", err
	}

	err = os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrExist) && !isOfOtherRoot(dir, root) { // a tool recreated it by following a stored path
		RemoveAll(dir) // if this fails, so does Mkdir
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		return "", err
	}

	if err := markStablePath(dir, root); err != nil {
		return "", errors.Join(err, RemoveAll(dir))
	}
	return dir, nil
}

// isOfOtherRoot reports whether a stable path is marked as belonging to another root that still
// exists. It is also true for an empty directory, which another agent may be about to mark.
func isOfOtherRoot(dir, root string) bool {
	entries, _ := os.ReadDir(dir)

	return len(entries) == 0 || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		other := filepath.Join(filepath.Dir(root), e.Name())
		_, err := os.Lstat(other)
		return e.Type().IsRegular() && other != root && err == nil
	})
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
		if _, err := os.Lstat(markOfRoot(dir, root)); err == nil {
			os.Rename(dir, filepath.Join(root, e.Name()))
		}
	}
}
