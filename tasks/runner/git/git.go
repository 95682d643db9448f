package git

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/bashrun"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Config configures a Runner.
type Config struct {
	workdir.Config // configures the work directories

	// MirrorRoot is the directory for the mirrors. It has the same requirements as Root, and only
	// this Runner may use it.
	MirrorRoot string
	// Budget removes unused mirrors. If it is nil, they are kept.
	Budget *budget.Budget
	// Git is the git program. Default: git, from the agent's PATH.
	Git string
	// AllowFile allows repositories on this machine, by file:// or an absolute path.
	// A task can then clone every repository that User can read.
	AllowFile bool
	// Schemes and Hosts restrict the URLs of repositories; empty: any. The host
	// *.example.com stands for all hosts below example.com.
	Schemes, Hosts []string
	// Credentials is the credential helper of git for https, as in credential.helper.
	// Default: none, so that git cannot clone from a server that wants credentials.
	Credentials string

	// Cache stores the environments of tasks with a setup or an image. If it is nil, such tasks are
	// refused.
	Cache *environment.Cache
	// Overlays reports whether Cache mounts overlays. A nil function counts as false.
	Overlays func() bool
	// NoLargeFiles leaves Git LFS pointer files in place instead of downloading their contents. It
	// exists because a repository can make git-lfs use ssh or a path on this machine.
	NoLargeFiles bool
}

// Runner runs commands in repositories. It may be used by any number of goroutines.
type Runner struct {
	cfg     Config // constant
	clones  clones
	refs    mirrorRefs
	updates runUpdates
	mirrors *dircache.Cache
}

// New returns a Runner. It makes nothing on disk.
func New(cfg Config) *Runner {
	cfg.Git = cmp.Or(cfg.Git, "git")
	cfg.Spares = nil // each attempt changes its directory
	return &Runner{cfg: cfg, mirrors: newMirrors(&cfg)}
}

// Run runs the attempt and returns when none of its processes runs any more.
func (r *Runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	var cloned time.Time
	var misread string
	out := r.Enter(ctx, a, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		cloned = time.Now()

		j := r.newJob(ctx, a, d)
		out := j.commands(s)
		misread = j.misread
		return out
	})
	bashrun.Note(&out, misread)

	cost := out.Cost.OrZero()
	cost.StartsEarly = true
	if !cloned.IsZero() {
		cost.Running = time.Since(cloned)
	}
	out.Cost = &cost
	return out
}

// inClone is called in the work tree of an attempt.
type inClone = func(*workdir.Dir, *process.Spec) tasks.Outcome

// IsCommit reports whether a ref always names the same commit.
func IsCommit(ref string) bool { return fullID(ref) }

// Enter checks out the task's repository, and calls do in the clone. As in workdir.Run, the inputs
// are placed first, and the outputs are collected afterwards.
func (r *Runner) Enter(ctx context.Context, a *execution.Attempt, do inClone) tasks.Outcome {
	url, err := r.check(a.Task)
	if err != nil {
		return process.Failure(ctx, err)
	}

	if a.Task.Notes[PinnedKey] != "" {
		r.updateForRun(ctx, a, url)
	}

	needsEnvironment := a.Task.Setup != nil || a.Task.Image != nil
	if needsEnvironment || r.sharesClone(a) {
		out, started := r.runInEnvironment(ctx, a, url, do)
		if started || needsEnvironment || ctx.Err() != nil {
			return out
		}

		// The shared clone has failed, but the task doesn't need it, so fall back on a private
		// clone.
		if a.Preparing != nil {
			a.Preparing("")
		}
	}
	return r.runInOwnClone(ctx, a, url, do)
}

// runInOwnClone runs an attempt in a clone that is made for it.
func (r *Runner) runInOwnClone(ctx context.Context, a *execution.Attempt, url string, do inClone) tasks.Outcome {
	at := *a
	if a.Task.Dir == "" {
		at.Task = withoutFiles(a.Task)
	}

	return workdir.Run(ctx, &r.cfg.Config, &at, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		out, err := r.newJob(ctx, a, d).run(url, s, do)
		if err != nil {
			kept.Of(ctx, a).SetSpec(nil) // there is no work tree to enter
			return process.Failure(ctx, err)
		}
		return out
	})
}

// withoutFiles returns a copy of t without inputs and outputs, for setting up the directory that
// contains the clone. The inputs go into the work tree instead, and the outputs come from there.
func withoutFiles(t *tasks.Task) *tasks.Task {
	bare := *t
	bare.Inputs = nil
	bare.Tree = nil
	bare.Checkpoint = nil
	outputs.Clear(&bare)
	return &bare
}

// failure returns the outcome of an attempt whose work tree could not be made. If the task has a
// setup and another worker might succeed, the code is SetupFailed, so that this worker receives no
// more tasks of the run.
func failure(ctx context.Context, t *tasks.Task, err error) tasks.Outcome {
	out := process.Failure(ctx, err)
	lacksRepository := out.Fault == tasks.FaultStart && out.Code != tasks.Busy
	if lacksRepository && t.Setup != nil {
		out.Code = tasks.SetupFailed
		out.Exit = 0
	}
	return out
}

// check returns the URL of the task's repository, or an error if the task is invalid or
// not allowed.
func (r *Runner) check(t *tasks.Task) (string, error) {
	url, err := URL(t.URL)
	if err != nil {
		return "", process.BadInput("%v", err)
	}
	if err := checkRef(t.Ref); err != nil {
		return "", process.BadInput("%v", err)
	}

	isEmpty := func(argv []string) bool { return len(argv) == 0 || argv[0] == "" }
	if slices.ContainsFunc(slices.Concat(t.Pre, t.Post), isEmpty) {
		return "", process.BadInput("a pre or post command is empty: expected a program to run")
	}
	return url, r.allowed(url)
}

// allowed returns an error if this worker must not clone a repository.
func (r *Runner) allowed(url string) error {
	s, host, err := parse(url)
	if err != nil {
		return process.BadInput("repository %s: %v", quote(url), err)
	}

	refuse := func(code, what string) error {
		return &process.Error{Code: tasks.Refused, Text: fmt.Sprintf("%s: repository %.200q: this worker doesn't allow cloning %s", code, url, what)}
	}
	namesHost := func(allowed string) bool { return isHost(allowed, host) }
	switch {
	case s == schemeFile && !r.cfg.AllowFile:
		return refuse("git_file_not_allowed", "from its own file system")
	case len(r.cfg.Schemes) > 0 && !slices.Contains(r.cfg.Schemes, s):
		return refuse("git_scheme_not_allowed", "over "+s)
	case len(r.cfg.Hosts) > 0 && s != schemeFile && !slices.ContainsFunc(r.cfg.Hosts, namesHost):
		return refuse("git_host_not_allowed", "from "+host)
	}
	return nil
}

// isHost reports whether allowed, an element of Config.Hosts, stands for the host.
func isHost(allowed, host string) bool {
	if below, ok := strings.CutPrefix(allowed, "*."); ok {
		suffix := "." + below
		return len(host) > len(suffix) && strings.EqualFold(host[len(host)-len(suffix):], suffix)
	}
	return strings.EqualFold(allowed, host)
}

// run checks the task's repository out and calls do in it.
func (j *job) run(url string, s *process.Spec, do inClone) (out tasks.Outcome, err error) {
	remains := kept.Of(j.ctx, j.a)
	defer remains.CleanUp(j.releaseMirrors) // not earlier, because the clone uses the mirrors' objects

	t := j.a.Task
	name := repoName(url)
	s.Dir = filepath.Join(j.dir.Path(), name)
	if t.Dir != "" {
		s.Dir = filepath.Join(t.Dir, name+"-"+filepath.Base(j.dir.Path()))
		remains.Count(s.Dir)
		if err := j.dir.Elsewhere(s.Dir); err != nil {
			return out, err
		}
	}

	if err := j.checkout(url, t.Ref, s.Dir, 1); err != nil {
		return out, err
	}
	if t.Dir != "" {
		return do(j.dir, s), nil
	}

	if !j.hasLargeFiles { // with LFS, pointers may remain, and each task must get that warning
		j.r.clones.remember(j.a, s.Dir)
	}

	tree, err := j.dir.Sub(name)
	if err != nil {
		return out, err
	}
	defer tree.Close()
	if err := j.place(tree); err != nil {
		return out, err
	}
	if s.Env, err = tree.Env(j.a); err != nil {
		return out, err
	}

	return tree.RunAndExplain(j.ctx, j.a, s, func() tasks.Outcome { return do(tree, s) }), nil
}

// place puts the inputs into the work tree. They must not replace files of the repository.
func (j *job) place(tree *workdir.Dir) error {
	for _, in := range j.a.Task.Inputs {
		st, err := os.Lstat(filepath.Join(tree.Path(), filepath.FromSlash(in.Name)))
		if err == nil && !(st.IsDir() && fs.FileMode(in.Mode).IsDir()) {
			return process.BadInput("input %.80q already exists in the repository; hint: rename it with -in FILE:NAME", in.Name)
		}
	}
	return tree.Place(j.ctx, j.a)
}
