package git

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// runInEnvironment runs an attempt in its copy of an environment that begins with the clone. started reports
// whether the environment was ready, so that a command of the task may have run.
func (r *Runner) runInEnvironment(ctx context.Context, a *tasks.Attempt, url string, do inClone) (out tasks.Outcome, started bool) {
	if r.cfg.Cache == nil {
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: "this worker doesn't support setups or images"}, false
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

	out = r.withMirrors(ctx, a, func(j *job) (err error) {
		_, commit, err = j.locate(url, a.Task.Ref)
		return err
	})
	return commit, out
}

// source returns the clone of a commit as the beginning of an environment.
func (r *Runner) source(t *tasks.Task, url, commit string) environment.Source {
	sub := repoName(url)
	if t.Image != nil {
		sub = "" // the clone is /task itself
	}

	fill := r.filler(t, func(j *job) error {
		j.keptTree = filepath.Join(j.dir.Path(), sub)
		return j.checkout(url, commit, j.keptTree, 1)
	})

	update := func(ctx context.Context, a *tasks.Attempt, kept environment.Kept) environment.Source {
		for _, c := range kept.Clones {
			writeNote(a, c.Note)
		}
		return r.refsLayer(ctx, a, kept, sub)
	}

	// The policy decides which submodules and large files a clone may have.
	_, err := exec.LookPath("git-lfs")
	hasLFS := err == nil && !r.cfg.NoLargeFiles
	key := fmt.Sprintf("git %q %s %t %t %q %q %t", url, commit, t.NoSubmodules, r.cfg.AllowFile, r.cfg.Schemes, r.cfg.Hosts, hasLFS)
	return environment.Source{Key: key, Label: labelOf(url), Sub: sub, Step: "is cloning the repository", Fill: fill, Update: update}
}

// cloningTask returns the task that clones for the environment of t. The build may outlive the attempt, and serves other tasks.
func cloningTask(t *tasks.Task) *tasks.Task {
	return &tasks.Task{Kind: tasks.Git, NoSubmodules: t.NoSubmodules, Setup: t.Setup}
}

// filler returns an environment.Source.Fill that runs a job.
func (r *Runner) filler(t *tasks.Task, do func(*job) error) func(context.Context, *tasks.Attempt, *workdir.Dir) ([]environment.Clone, error) {
	kept := cloningTask(t)

	return func(ctx context.Context, a *tasks.Attempt, d *workdir.Dir) ([]environment.Clone, error) {
		cloning := *a
		cloning.Task = kept

		j := r.newJob(ctx, &cloning, d)
		defer j.releaseMirrors()

		if err := do(j); err != nil {
			failed := outcomeError(failure(ctx, kept, err))
			return nil, &failed
		}
		return j.kept, nil
	}
}

// keepCommands prepare a clone for an environment. All refs go into one file, which a layer can replace. A copy has other
// inodes and change times than the index records, so "git diff-index" would report each file.
var keepCommands = [][]string{
	{"pack-refs", "--all"},
	{"config", "core.checkStat", "minimal"},
	{"config", "core.trustctime", "false"},
}

// keep prepares a work tree for an environment, and adds the completed c to j.kept.
func (j *job) keep(tree string, c environment.Clone) error {
	if err := j.dissociate(tree); err != nil {
		return err
	}
	for _, args := range keepCommands {
		if _, err := j.gitIn(tree, args...); err != nil {
			return err
		}
	}

	name, err := filepath.Rel(j.keptTree, tree)
	if err != nil {
		return err
	}
	c.Path = filepath.ToSlash(name)

	branch, err := j.gitIn(tree, "for-each-ref", "--format=%(refname:strip=2)", localBranches)
	if err != nil {
		return err
	}
	c.Branch = strings.TrimSpace(branch)

	if c.Refs, err = j.listRefs(tree, remoteBranches); err != nil {
		return err
	}
	j.kept = append(j.kept, c)
	return nil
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
