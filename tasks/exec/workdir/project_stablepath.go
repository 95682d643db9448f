package workdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// Tools such as CMake store the path of a project in their results. Without mounts, successive tasks therefore get the same
// path. It lies beside the root, whose name changes with each start of the agent:
//
//	project-KEY-N/       exists while an attempt has it; N is the lowest free number
//	project-KEY-N/ROOT   an empty file with the name of the root, for FreeStablePaths
//	project-KEY-N/task/  HOME, with the copy of the project

const (
	stablePrefix   = "project-"
	stableKeyChars = 12
)

// runAtStablePath runs an attempt whose project is not shown. Its task still has the path.
func runAtStablePath(ctx context.Context, cfg *Config, a *tasks.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	name := stablePrefix + cfg.keyOfCaches(a)[:stableKeyChars]
	if a.Task.Callee != nil { // an idle interpreter must not occupy the path of the next build
		name += "-calls"
	}

	dir, err := claimStablePath(cfg.Root, name)
	if err != nil {
		// Windows denies a name that is being removed. Any path is better than none, and RunIn reports a lasting error.
		return RunIn(ctx, cfg, forProject(a, false), View{Sub: ProjectName}, do)
	}
	defer cleanUp(kept.Of(ctx, a), func() error { return RemoveAll(dir) }, &out)

	view := View{Path: filepath.Join(dir, upperName), Sub: ProjectName}
	return RunIn(ctx, cfg, forProject(a, false), view, func(d *Dir, s *process.Spec) tasks.Outcome {
		if isConcurrent := filepath.Base(dir) != name+"-1"; isConcurrent && a.Task.Callee == nil {
			d.warnOfOtherCopy(name, a.Task.Project.SentAt)
		}
		return d.WithWarnings(do(d, s))
	})
}

// warnOfOtherCopy looks for a stable path in the files of a project, once for each job.
func (d *Dir) warnOfOtherCopy(name string, sentAt time.Time) {
	search := &pathSearch{}
	if d.cfg.Projects != nil {
		search = d.cfg.Projects.searchOf(&tasks.Project{Path: name, SentAt: sentAt})
	}
	search.once.Do(func() { search.found.Store(findStoredPath(d.root, ".", [][]byte{[]byte(name + "-")})) })

	if file := search.found.Load().(string); file != "" {
		d.Warn(fmt.Sprintf("%.200q contains a path at which another task of the project may run on this worker, so a tool that follows it mixes their files; "+
			"run one task at a time, or leave the file out with -exclude", file))
	}
}

// claimStablePath makes the first free directory with a name. It never waits for one.
func claimStablePath(root, name string) (string, error) {
	if err := MakeRoot(root); err != nil {
		return "", err
	}

	for number := 1; ; number++ {
		dir := filepath.Join(filepath.Dir(root), fmt.Sprintf("%s-%d", name, number))
		err := os.Mkdir(dir, 0o700)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return "", err
		}

		if err := markStablePath(dir, root); err != nil {
			return "", errors.Join(err, RemoveAll(dir))
		}
		return dir, nil
	}
}

// markStablePath gives a new directory to a root, and lets the task's user pass through it.
func markStablePath(dir, root string) error {
	if err := os.WriteFile(markOfRoot(dir, root), nil, 0o600); err != nil {
		return err
	}
	return os.Chmod(dir, 0o711)
}

func markOfRoot(dir, root string) string { return filepath.Join(dir, filepath.Base(root)) }

// FreeStablePaths moves the copies of projects that the attempts of root have left beside it into root. The next agent can
// then use their paths while root is removed. A copy that cannot move only costs its path.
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
