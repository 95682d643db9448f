package environment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/fitness"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/internal/mask"
	"github.com/scagent/scagent/tasks/internal/notfound"
)

const stepSetup = "is setting up"

// build is the state of one try at building an entry.
type build struct {
	entry   layout
	recipe  *recipe
	attempt execution.Attempt // a copy of the recipe's attempt, with its output sent to streams
	output  tail
	streams *mask.Writer // writes to output and to the setupLog
}

// build creates the files of a new entry by running the recipe's source and setup. It returns a
// *buildError if that fails.
func (c *Cache) build(ctx context.Context, shared *dircache.Build, r *recipe) error {
	log := shared.Shared().(*setupLog)
	b := &build{entry: layout(shared.Dir()), recipe: r, attempt: r.attempt}
	b.streams = mask.NewWriter(io.MultiWriter(&b.output, log), r.attempt.Task.SecretEnv)
	b.attempt.Stdout = b.streams
	b.attempt.Stderr = b.streams
	b.attempt.Kill = shared.Killed()
	b.attempt.Preparing = shared.SetStep

	log.setState(tasks.SetupStateRunning)
	shared.SetStep(cmp.Or(r.source.Step, stepSetup))
	err := c.prepare(ctx, b)
	if err == nil {
		err = b.entry.keepFiles()
	}
	if err == nil && r.belowCommit {
		err = b.entry.removeOwnRepository(r.source.Sub)
	}
	if err == nil && r.usesHost() {
		err = b.entry.recordInterpreters()
	}

	if c.metFullDisk(ctx, err) {
		err = errDiskFull
	}

	log.setState(stateAfter(ctx, err))
	if err != nil {
		return &buildError{error: err, secrets: r.attempt.Task.SecretEnv, output: b.output.bytes()}
	}
	return nil
}

// metFullDisk reports whether a build that ended with err ran out of disk space. err may be nil.
func (c *Cache) metFullDisk(ctx context.Context, err error) bool {
	if err != nil && process.Failure(ctx, err).Cause.Is(tasks.CauseDiskFull) {
		return true
	}

	// A script that ignores errors succeeds on a full disk too.
	return fitness.Room(&workdir.Config{Root: c.cfg.Root}, fitness.Fit) != fitness.Fit
}

// keepFiles moves the files of a successful setup from the task directory to kept/files.
func (l layout) keepFiles() error {
	if st, err := os.Lstat(l.task()); err != nil || !st.IsDir() {
		return &failure{text: "setup failed: it deleted its own directory"}
	}

	os.Chmod(l.task(), 0o700) // a read-only directory can't be moved; if this fails, so does Rename
	if err := os.Rename(l.task(), l.files()); err != nil {
		return fmt.Errorf("save the setup's files: %w", err)
	}
	return nil
}

// prepare creates the source's files and then runs the setup, both within the setup's time limit.
func (c *Cache) prepare(ctx context.Context, b *build) error {
	timeout := b.attempt.Timeout
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, timeout, &tasks.StopError{Reason: tasks.StopTimeout, After: timeout})
		defer cancel()
	}

	err := c.fill(ctx, b)
	if err == nil {
		err = c.setUp(ctx, b)
	}

	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return timedOut(timeout, b.output.lastLine())
	}
	return err
}

// fill calls Source.Fill to create the source's files. It does nothing if the recipe has no source.
func (c *Cache) fill(ctx context.Context, b *build) error {
	source := &b.recipe.source
	if source.Fill == nil {
		return nil
	}

	bare := b.attempt
	bare.Task = &tasks.Task{Kind: tasks.Command}
	view := workdir.View{Path: b.entry.task(), Keep: true}
	return runStep(ctx, &c.cfg.Work, &bare, view, func(d *workdir.Dir, _ *process.Spec) error {
		clones, err := source.Fill(ctx, &b.attempt, d)
		if err != nil {
			return err
		}
		if err := b.entry.writeClones(clones); err != nil {
			return err
		}

		if u := b.recipe.work.User; u != c.cfg.Work.User {
			return d.Give(int(u.UID), int(u.GID))
		}
		return nil
	})
}

// setUp writes the setup's inputs on top of the source's files, and runs the setup command. It does
// nothing if there is no command.
func (c *Cache) setUp(ctx context.Context, b *build) error {
	e := b.entry
	t := b.attempt.Task
	if t.Shell == "" {
		return nil
	}
	b.attempt.Preparing(stepSetup)

	view := workdir.View{Path: e.task(), Sub: b.recipe.source.Sub, Keep: true, InputList: e.inputList()}
	if b.recipe.source.Fill != nil {
		view.Below = []string{e.files()}
		if err := os.Rename(e.task(), e.files()); err != nil {
			return fmt.Errorf("directory of the setup: %w", err)
		}
		defer taskfs.RemoveAll(e.files()) // if this fails, so does keepFiles
	}

	img, release := b.recipe.image.forSetup(&b.attempt)
	defer release()
	if img != nil {
		view.Shown = sandbox.TaskDir
	}

	return runStep(ctx, b.recipe.setupWork(ctx), &b.attempt, view, func(d *workdir.Dir, s *process.Spec) error {
		if img != nil {
			useDirAsTask(s, e.task())
			defer s.Box.Close()
			img.enter(&b.attempt, d, s)
			s.Box.Image.Upper = e.rootLayer()
		}

		s.Limits.Output = 0 // no limit, because the build keeps only the end of the output
		run := img.running(ctx, &b.attempt, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome { return c.runProgram(ctx, b, s) })

		return e.recordProducts(d, func() error {
			out := run(d, s)
			if out.Cause.Is(tasks.CauseUnreadFile) { // the setup is not at fault
				return outcomeError{out}
			}
			return resultOf(out, &b.output, img, s.Env)
		})
	})
}

// runStep prepares the work directory that view describes and calls do in it. It returns do's
// error, or an outcomeError if workdir.RunIn itself fails.
func runStep(ctx context.Context, work *workdir.Config, a *execution.Attempt, view workdir.View, do func(*workdir.Dir, *process.Spec) error) error {
	var err error
	out := workdir.RunIn(ctx, work, a, view, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		err = do(d, s)
		return tasks.Outcome{}
	})

	if out.Code != tasks.OK {
		return outcomeError{out}
	}
	return err
}

func (c *Cache) runProgram(ctx context.Context, b *build, s *process.Spec) tasks.Outcome {
	defer b.streams.Flush()

	if c.cfg.RunProgram != nil {
		return c.cfg.RunProgram(ctx, &b.attempt, s)
	}

	if err := b.chooseShell(ctx, s); err != nil {
		return process.Failure(ctx, err)
	}

	var complaints notfound.Scanner
	s.Stderr = io.MultiWriter(&complaints, s.Stderr)

	ex, err := process.Run(ctx, s)
	if err == nil {
		err = b.entry.writeNotFound(mask.Text(strings.Join(complaints.Names(), " "), b.attempt.Task.SecretEnv))
	}
	if err != nil {
		return process.Failure(ctx, err)
	}
	return ex.Outcome(ctx)
}
