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
	"github.com/scagent/scagent/tasks/execution"
)

// runInEnvironment runs an attempt in its own copy of a cached environment that is built on the
// clone. started reports whether the environment became ready, in which case one of the task's
// commands may have run.
func (r *Runner) runInEnvironment(ctx context.Context, a *execution.Attempt, url string, do inClone) (out tasks.Outcome, started bool) {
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

// findCommit returns the commit that the task's ref currently points to, or the outcome of a
// failure. If the ref is a full commit id, it doesn't run git.
func (r *Runner) findCommit(ctx context.Context, a *execution.Attempt, url string) (commit string, out tasks.Outcome) {
	if fullID(a.Task.Ref) {
		return a.Task.Ref, out
	}

	out = r.withMirrors(ctx, a, func(j *job) (err error) {
		_, commit, err = j.locate(url, a.Task.Ref)
		return err
	})
	return commit, out
}

// source returns the environment.Source that fills a new environment with a clone of commit.
func (r *Runner) source(t *tasks.Task, url, commit string) environment.Source {
	sub := repoName(url)
	if t.Image != nil {
		sub = "" // the clone is /task itself
	}

	fill := r.filler(t, func(j *job) error {
		j.keptTree = filepath.Join(j.dir.Path(), sub)
		return j.checkout(url, commit, j.keptTree, 1)
	})

	update := func(ctx context.Context, a *execution.Attempt, kept environment.Kept) environment.Source {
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

// cloningTask returns a minimal task with only the fields of t that cloning needs. The build of an
// environment may outlive t's attempt, and serves other tasks too.
func cloningTask(t *tasks.Task) *tasks.Task {
	return &tasks.Task{Kind: tasks.Git, NoSubmodules: t.NoSubmodules, Setup: t.Setup}
}

// filler returns a function for environment.Source.Fill that calls do with a new job, and returns
// the clones that the job has kept.
func (r *Runner) filler(t *tasks.Task, do func(*job) error) func(context.Context, *execution.Attempt, *workdir.Dir) ([]environment.Clone, error) {
	kept := cloningTask(t)

	return func(ctx context.Context, a *execution.Attempt, d *workdir.Dir) ([]environment.Clone, error) {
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

// keepCommands are the git commands that prepare a clone to be cached in an environment. The first
// packs all refs into one file, which a later layer can replace. The others make git ignore inodes
// and change times. These differ in each copy of the clone, so "git diff-index" would otherwise
// report every file.
var keepCommands = [][]string{
	{"pack-refs", "--all"},
	{"config", "core.checkStat", "minimal"},
	{"config", "core.trustctime", "false"},
}

// keep prepares a work tree to be cached in an environment. It fills in the path, branch and refs
// of c, and appends c to j.kept.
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

// dissociate gives a work tree its own copy of the objects that it shares with the mirror. This is
// needed because the mirror isn't mounted in an image, and an environment may outlive it.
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
