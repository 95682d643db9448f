package cmdrun

import (
	"context"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/bashrun"
)

// Runner runs commands. It may be used by any number of goroutines.
type Runner struct {
	cfg    workdir.Config // constant
	builds builds
}

// New returns a Runner. It makes nothing on disk.
func New(cfg workdir.Config) *Runner { return &Runner{cfg: cfg} }

// Run runs the attempt and returns when none of its processes runs any more.
func (r *Runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	if programs.HasRequest(a.Task) && seesHost(a.Task) {
		return r.checkAndRun(ctx, a)
	}
	return r.runInShell(ctx, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome { return run(ctx, s) })
}

// runInShell calls do in the attempt's work directory, through workdir.Run. If the task is a shell
// command, it first chooses the shell that the command's syntax needs, and notes in the outcome if
// the available shell misreads it.
func (r *Runner) runInShell(ctx context.Context, a *execution.Attempt, do func(*workdir.Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	constructs := programs.BashSyntax(a.Task)
	if a.Task.Shell == "" {
		return workdir.Run(ctx, &r.cfg, a, do)
	}

	var misread string
	out := workdir.Run(ctx, &r.cfg, a, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		misread = bashrun.Choose(ctx, a.Task, s, constructs)
		return do(d, s)
	})

	bashrun.Note(&out, misread)
	return out
}

// checkAndRun runs a task whose submitter has asked about its programs. It checks that the worker
// has them, and reports their builds. If one is missing and the master allows it, the attempt is declined. Otherwise it fails if the shell tries to run that program.
func (r *Runner) checkAndRun(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	var missing string
	var files []programFile

	out := r.runInShell(ctx, a, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		host := search{task: a.Task, dir: d, spec: s}
		lacked := host.firstMissing()
		if lacked != "" && a.MayDecline {
			return declined(lacked)
		}
		files = host.hostFiles()

		if lacked == "" || a.Task.Shell == "" {
			return run(ctx, s)
		}

		var wasReported atomic.Bool
		s.Stdout, s.Stderr = watchNotFound(lacked, s.Stdout, s.Stderr, &wasReported)
		out := run(ctx, s)

		missing = host.firstMissing() // check again, because the shell command may have installed it
		if missing == lacked && wasReported.Load() {
			failForMissing(&out, missing)
		}
		return out
	})

	// The hashes come last, so that they do not count against the timeout.
	if out.Fault != tasks.FaultStart && out.Code != tasks.Cancelled {
		notePrograms(&out, missing, r.builds.describe(files))
	}
	return out
}

func run(ctx context.Context, s *process.Spec) tasks.Outcome {
	s.Door = process.DoorOf(ctx)
	ex, err := process.Run(ctx, s)
	if err != nil {
		return process.Failure(ctx, err)
	}
	return ex.Outcome(ctx)
}

func notePrograms(out *tasks.Outcome, missing, builds string) {
	if missing == "" && builds == "" {
		return
	}

	cause := out.Cause.OrZero()
	cause.MissingProgram = missing
	cause.Builds = builds
	out.Cause = &cause
}
