package git

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// runInEnvironment runs an attempt in its copy of an environment that begins with the clone. started reports
// whether the environment was ready, so that a command of the task may have run.
func (r *Runner) runInEnvironment(ctx context.Context, a *tasks.Attempt, url string, do inClone) (out tasks.Outcome, started bool) {
	if r.cfg.Cache == nil {
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: "this worker runs no task with a setup or an image"}, false
	}

	commit, out := r.findCommit(ctx, a, url)
	if out.Code != tasks.OK {
		return out, false
	}

	out = r.cfg.Cache.RunFrom(ctx, a, r.source(a.Task, url, commit), func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		started = true
		return do(d, s)
	})
	return out, started
}

// findCommit returns the commit that the task's ref names now, or the outcome of a failure. A complete id needs no git.
func (r *Runner) findCommit(ctx context.Context, a *tasks.Attempt, url string) (commit string, out tasks.Outcome) {
	if fullID(a.Task.Ref) {
		return a.Task.Ref, out
	}

	bare := *a
	bare.Task = &tasks.Task{Kind: tasks.Git}
	out = workdir.Run(ctx, &r.cfg.Config, &bare, func(d *workdir.Dir, _ *process.Spec) tasks.Outcome {
		j := r.newJob(ctx, a, d)
		defer j.releaseMirrors()

		var err error
		if _, commit, err = j.locate(url, a.Task.Ref); err != nil {
			return failure(ctx, a.Task, err)
		}
		return tasks.Outcome{}
	})
	return commit, out
}

// source returns the clone of a commit as the beginning of an environment.
func (r *Runner) source(t *tasks.Task, url, commit string) environment.Source {
	sub := repoName(url)
	if t.Image != nil {
		sub = "" // the clone is /task itself
	}

	// The build may outlive the attempt, so it gets a task of its own.
	kept := &tasks.Task{Kind: tasks.Git, NoSubmodules: t.NoSubmodules, Setup: t.Setup}
	fill := func(ctx context.Context, a *tasks.Attempt, d *workdir.Dir) error {
		cloning := *a
		cloning.Task = kept

		j := r.newJob(ctx, &cloning, d)
		j.lasting = true
		defer j.releaseMirrors()

		if err := j.checkout(url, commit, filepath.Join(d.Path(), sub), 1); err != nil {
			failed := outcomeError(failure(ctx, kept, err))
			return &failed
		}
		return nil
	}

	// The policy decides which submodules and large files a clone may have.
	key := fmt.Sprintf("git %q %s %t %t %q %q", url, commit, t.NoSubmodules, r.cfg.AllowFile, r.cfg.Schemes, r.cfg.Hosts)
	return environment.Source{Key: key, Label: labelOf(url), Sub: sub, Step: "clones the repository", Fill: fill}
}

// dissociate gives a work tree its own copy of the objects that it shares with the mirror. An image does not show
// the mirror, and an environment may outlast it.
func (j *job) dissociate(tree string) error {
	if _, err := j.gitIn(tree, "repack", "-a", "-d", "-q"); err != nil {
		return err
	}

	// The directory may belong to the user of the tasks. An os.Root follows no link out of it.
	root, err := os.OpenRoot(j.dir.Path())
	if err != nil {
		return err
	}
	defer root.Close()

	name, err := filepath.Rel(j.dir.Path(), tree)
	if err != nil {
		return err
	}
	return root.Remove(filepath.Join(name, ".git", "objects", "info", "alternates"))
}
