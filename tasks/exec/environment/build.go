package environment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/fitness"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

const stepSetup = "sets up"

// build is the making of one entry.
type build struct {
	// These fields are constant.
	entry   *entry
	recipe  *recipe
	timeout time.Duration // 0: none
	stop    context.CancelCauseFunc
	kill    func()
	done    chan struct{} // closed when the entry is ready, or removed

	// These fields belong to the goroutine of the build until done is closed.
	attempt tasks.Attempt // of the recipe, with the streams of the build
	output  tail
	err     error

	// Cache.mu guards these fields.
	step        string
	changed     chan struct{} // closed and replaced when step changes
	taken       bool          // an attempt has the result
	starterLeft bool          // the attempt that brought the recipe waits no more
}

// startLocked starts the build of a new entry.
func (c *Cache) startLocked(e *entry, r *recipe) {
	ctx, stop := context.WithCancelCause(context.Background())
	killed := make(chan struct{})
	b := &build{
		entry:   e,
		recipe:  r,
		timeout: r.attempt.Timeout,
		stop:    stop,
		kill:    sync.OnceFunc(func() { close(killed) }),
		done:    make(chan struct{}),
		attempt: r.attempt,
		step:    cmp.Or(r.source.Step, stepSetup),
		changed: make(chan struct{}),
	}

	b.attempt.Stdout = &b.output
	b.attempt.Stderr = &b.output
	b.attempt.Kill = killed
	b.attempt.Preparing = func(step string) { c.setStep(b, step) }

	e.build = b
	c.wg.Go(func() { c.runBuild(ctx, b) })
}

func (c *Cache) setStep(b *build, step string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if step != b.step && step != "" {
		b.step = step
		close(b.changed)
		b.changed = make(chan struct{})
	}
}

func (c *Cache) stepOf(b *build) (step string, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return b.step, b.changed
}

// runBuild makes the entry of b ready, or removes it.
func (c *Cache) runBuild(ctx context.Context, b *build) {
	defer b.stop(nil)
	e := b.entry
	began := time.Now()

	bytes, err := c.try(ctx, b)
	if errors.Is(err, errDiskFull) {
		freed := c.Shrink(math.MaxInt64)
		if othersFreed := c.cfg.MakeRoom(); freed > 0 || othersFreed {
			bytes, err = c.try(ctx, b)
		}
	}

	c.mu.Lock()
	b.err = err
	e.build = nil
	if err == nil {
		e.state = ready
		e.bytes = bytes
		e.used = time.Now()
		c.stats.Builds++
	} else {
		c.forgetLocked(e)
		c.stats.Failures++
	}
	close(b.done)
	c.mu.Unlock()

	if err == nil {
		c.cfg.Logger.Info("environment: set up", "entry", filepath.Base(e.dir), "bytes", bytes, "took", time.Since(began))
		c.trim()
	}
}

// try builds an entry once, and returns its size. After an error, nothing of it is left.
func (c *Cache) try(ctx context.Context, b *build) (bytes int64, err error) {
	b.output.reset()
	err = c.prepare(ctx, b)

	// A script that ignores errors succeeds on a full disk too.
	isFull := fsutil.NoSpace(err) || fitness.Room(&workdir.Config{Root: c.cfg.Root}, fitness.Fit) != fitness.Fit
	if err == nil && !isFull {
		bytes, err = c.seal(b.entry)
		isFull = fsutil.NoSpace(err)
	}
	if err == nil && !isFull {
		return bytes, nil
	}

	c.removeDir(c.moveToTrash(b.entry.dir))
	if isFull && ctx.Err() == nil {
		return 0, errDiskFull
	}
	return 0, err
}

// prepare makes the directory of an entry, and runs the source and the setup in it.
func (c *Cache) prepare(ctx context.Context, b *build) error {
	if b.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, b.timeout, &tasks.StopError{Reason: tasks.StopTimeout, After: b.timeout})
		defer cancel()
	}

	err := c.makeEntry(b.entry)
	if err == nil {
		err = c.fill(ctx, b)
	}
	if err == nil {
		err = c.setUp(ctx, b)
	}

	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return timedOut(b.timeout, b.output.lastLine())
	}
	return err
}

func (c *Cache) makeEntry(e *entry) error {
	err := workdir.MakeRoot(c.cfg.Root)
	if err == nil {
		err = workdir.RemoveAll(e.dir)
	}
	if err == nil {
		err = workdir.MakeRoot(e.dir)
	}
	if err == nil {
		err = os.Mkdir(e.kept(), 0o700)
	}

	if err != nil {
		return fmt.Errorf("directory of the setup: %w", err)
	}
	return nil
}

// fill lets the source make its files, if the recipe has one.
func (c *Cache) fill(ctx context.Context, b *build) error {
	source := &b.recipe.source
	if source.Fill == nil {
		return nil
	}

	bare := b.attempt
	bare.Task = &tasks.Task{Kind: tasks.Command}
	view := workdir.View{Path: b.entry.task(), Keep: true}
	return runStep(ctx, &c.cfg.Work, &bare, view, func(d *workdir.Dir, _ *process.Spec) error {
		if err := source.Fill(ctx, &b.attempt, d); err != nil {
			return err
		}

		if u := b.recipe.work.User; u != c.cfg.Work.User {
			return d.Give(int(u.UID), int(u.GID))
		}
		return nil
	})
}

// setUp lays the inputs of the setup over the files of the source, and runs the line.
func (c *Cache) setUp(ctx context.Context, b *build) error {
	e := b.entry
	t := b.attempt.Task
	if t.Shell == "" {
		return nil
	}
	c.setStep(b, stepSetup)

	view := workdir.View{Path: e.task(), Sub: b.recipe.source.Sub, Keep: true, InputList: e.inputList()}
	if b.recipe.source.Fill != nil {
		view.Below = []string{e.files()}
		if err := os.Rename(e.task(), e.files()); err != nil {
			return fmt.Errorf("directory of the setup: %w", err)
		}
		defer c.removeDir(e.files())
	}

	img := b.recipe.image
	if img != nil {
		view.Shown = sandbox.TaskDir
	}

	return runStep(ctx, b.recipe.work, &b.attempt, view, func(d *workdir.Dir, s *process.Spec) error {
		if img != nil {
			s.Box = &sandbox.Box{Dir: e.task()}
			defer s.Box.Close()
			img.enter(&b.attempt, d, s)
			s.Box.Image.Upper = e.rootLayer()
		}

		s.Limits.Output = 0 // the build keeps only the end
		return e.recordProducts(d, func() error { return resultOf(c.runProgram(ctx, &b.attempt, s), &b.output, img) })
	})
}

// runStep calls do in a view, and returns its error, or that of the view.
func runStep(ctx context.Context, work *workdir.Config, a *tasks.Attempt, view workdir.View, do func(*workdir.Dir, *process.Spec) error) error {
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

func (c *Cache) runProgram(ctx context.Context, a *tasks.Attempt, s *process.Spec) tasks.Outcome {
	if c.cfg.RunProgram != nil {
		return c.cfg.RunProgram(ctx, a, s)
	}

	ex, err := process.Run(ctx, s)
	if err != nil {
		return process.Failure(ctx, err)
	}
	return ex.Outcome(ctx)
}
