package workdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/budget"
)

// copyPauses are the pauses before retrying a copy of the checkpoint that failed because the
// program was writing to it.
var copyPauses = backoff.Pauses{First: 50 * time.Millisecond, Max: 15 * time.Second}

// maxQuietWait is how long a copy of several files waits for a moment at which none of them has
// just changed (snapshot.isQuiet).
const maxQuietWait = 5 * time.Second

// RunAndCollect calls run, which runs programs with copies of s, and adds the task's outputs to its
// outcome. If the task has a checkpoint, it first restores the saved checkpoint into d. It then
// saves copies at intervals, and once more at the end unless the attempt succeeds.
//
// In an overlay, d is the upper layer, so the copies don't include files that only the setup has
// written. Those files reappear in every attempt, even if an earlier attempt deleted them.
func (d *Dir) RunAndCollect(ctx context.Context, a *execution.Attempt, s *process.Spec, run func() tasks.Outcome) tasks.Outcome {
	do := func() tasks.Outcome {
		out := run()
		if out.Code != tasks.OK {
			budget.NoteFailure(ctx) // measure the free disk space while the program's files still exist
		}
		return out
	}

	spec := a.Task.Checkpoint
	if spec == nil {
		out := do()
		d.CollectInto(ctx, a, &out)
		return out
	}

	root, err := d.openAgain() // CollectInto closes the root of an overlay
	if err != nil {
		return unready(ctx, err)
	}
	defer root.Close()

	c := &checkpointer{
		files: checkpointFiles{root: root, paths: outermost(spec.Paths), shownAt: d.shownPaths()},
		every: cmp.Or(spec.Every, tasks.DefaultCheckpointEvery),
		saver: a.Checkpoints,
	}
	c.results = newCarrier(a)
	d.carrier = c.results
	defer c.results.close()

	if c.ranBefore, err = d.restore(ctx, a, c.files); err != nil {
		return unready(ctx, err)
	}

	c.files.user = d.user
	c.saved, _ = c.files.scan(ctx) // if this fails, the first copy reports the error
	c.restored = c.saved
	c.results.begin(ctx, c.files)
	c.began = time.Now()

	if ctx.Err() != nil { // the scans may have missed files, which would later look new
		return unready(ctx, context.Cause(ctx))
	}

	s.BeforeSignal = c.noteSignal
	s.GraceForGroup = true // the program that saves may be the child of a shell

	out := c.whileCopying(ctx, do)
	if ctx.Err() != nil && isKilled(ctx, a) {
		d.CollectInto(ctx, a, &out)
		return out
	}

	c.finish(ctx, a, &out, func(ctx context.Context) { d.CollectInto(ctx, a, &out) })
	return out
}

// openAgain opens a second os.Root for the directory. The caller must close it.
func (d *Dir) openAgain() (*os.Root, error) {
	root, err := d.open()
	if err != nil {
		return nil, err
	}

	if root, err = root.OpenRoot("."); err != nil {
		return nil, internal("work directory", err)
	}
	return root, nil
}

// checkpointer saves copies of one attempt's checkpoint. A copy is valid only if no file changed
// while it was being read (checkpoint_snapshot.go), and no writer was killed
// (checkpoint_tornfiles.go).
//
// If none of the checkpoint's paths contains a file, nothing is saved, and any earlier copy stays.
// If a path is a symbolic link or passes through one, the link and its target are both saved, each
// under its own name. An absolute target inside the work directory is made relative, because the
// next attempt has a different directory.
//
// While the program runs, a copy is discarded in the following cases. The next try follows within
// 15 s, or later for large files.
//
//   - A file changed while the copy was being made. If the checkpoint is a single file, replacing
//     it by a rename is allowed. Files that were added are left for the next copy.
//   - A process has a file open for writing, other than appending, and has written to it in the
//     last minute. This can be detected only on Linux, and not on network file systems.
//   - The checkpoint has several files, and one changed in the last second. This delays a copy by
//     about 5 s at most.
//
// Whether a last copy is saved depends on how the program ends:
//
//   - After exit status 0, it is saved if an output is missing or unreadable, or if the worker will
//     run the program again (see doubtingSaver). If the outputs don't reach the agent, as on a full
//     disk, the next attempt starts from the previous copy.
//   - After any other status, or if a stopped program exits by itself, it is saved unless the
//     status is 137, the task ran out of memory, the grace period ran out, or a process that was
//     writing a checkpoint file had to be killed.
//   - If the worker's SIGTERM or SIGINT ends the program, it is saved unless a file was open for
//     writing, or was last changed in place before the signal.
//   - After any other signal, and after a stop on Windows, it isn't saved.
type checkpointer struct {
	// constant while the program runs
	files     checkpointFiles
	every     time.Duration
	saver     execution.CheckpointSaver
	results   *carrier
	restored  snapshot      // the files at the start
	ranBefore time.Duration // how long the task had run when the restored copy was saved
	began     time.Time

	// These belong to the goroutine that copies.
	saved    snapshot // the files at the last copy, or at the start
	reported string   // the last problem reported since that copy

	ending ending // belongs to the goroutine that runs the program
}

// whileCopying calls do, and meanwhile copies the checkpoint at intervals. The copying stops when ctx ends.
func (c *checkpointer) whileCopying(ctx context.Context, do func() tasks.Outcome) tasks.Outcome {
	var copying sync.WaitGroup
	defer copying.Wait()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	copying.Go(func() {
		for wait := c.every; sleep(ctx, wait); {
			due := time.Now()
			c.copyWhenWhole(ctx)
			wait = max(c.every-time.Since(due), c.every/2)
		}
	})
	return do()
}

// sleep waits for d. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()

	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// copyWhenWhole saves a copy of a running program's checkpoint. It keeps retrying as long as the
// program is in the middle of writing the files.
func (c *checkpointer) copyWhenWhole(ctx context.Context) {
	due := time.Now()

	for pause := copyPauses.First; ; pause = copyPauses.Next(pause) {
		began := time.Now()
		err := c.copyRunning(ctx, time.Since(due) < min(c.every, maxQuietWait))

		if _, ok := errors.AsType[*beingWrittenError](err); !ok {
			c.report(ctx, err)
			return
		}
		if time.Since(due) > max(c.every, maxQuietWait) {
			c.report(ctx, err)
		}

		// Pause long enough that discarded copies take at most a fifth of the time.
		if awake := sleep(ctx, max(min(pause, c.every/4), 4*time.Since(began))); !awake {
			return
		}
	}
}

// copyRunning tries once to save a running program's checkpoint, if its files have changed. It
// returns an error if any of the checkpoint's paths wasn't saved.
func (c *checkpointer) copyRunning(ctx context.Context, wantsQuiet bool) error {
	now, err := c.files.scan(ctx)
	switch {
	case err != nil:
		return err
	case !c.isNew(now):
		return now.missingPath()
	case now.openFile() != "":
		return &beingWrittenError{now.openFile()}
	case wantsQuiet && !now.isQuiet():
		return &beingWrittenError{}
	}
	return c.copy(ctx, now, whileRunning)
}

// occasion says when a copy is made.
type occasion int

const (
	whileRunning occasion = iota
	afterEnd
)

// finish makes the last copy if another attempt may need it, and calls collect, which may turn out into a failure.
func (c *checkpointer) finish(ctx context.Context, a *execution.Attempt, out *tasks.Outcome, collect func(context.Context)) {
	finishing, cancel := untilKilled(ctx, a)
	defer cancel()

	c.results.end(finishing, out)
	left, err := c.files.scan(finishing)

	// Collecting moves the outputs out of the directory, so a copy made afterwards would have the
	// state but not its results. So copy now if collecting might fail. The worker discards this
	// copy if the attempt succeeds.
	isNeeded := ctx.Err() != nil || c.needsLastCopy(out, left)
	if err == nil && (isNeeded || c.results.mayFailToCollect()) {
		err = c.copyLast(finishing, left, out)
	}

	if out.Code == tasks.OK { // the program has already succeeded, so ignore a cancellation
		ctx = finishing
	}
	c.results.failIfFilesAreLost(out)
	collect(ctx)

	if isNeeded || out.Code != tasks.OK {
		c.report(finishing, err)
	}
	c.results.addOmission(out)
}

// doubtingSaver is a CheckpointSaver whose worker may run a program again even though it exited
// with status 0.
type doubtingSaver interface {
	// DoubtsSuccess reports whether a program that exited successfully at the time end may be run
	// again. It may block briefly.
	DoubtsSuccess(end time.Time) bool
}

// needsLastCopy reports whether another attempt may continue from the files that a program has left.
func (c *checkpointer) needsLastCopy(out *tasks.Outcome, left snapshot) bool {
	if out.Code != tasks.OK {
		return true
	}

	saver, mayDoubt := c.saver.(doubtingSaver)
	if !mayDoubt || !c.isNew(left) {
		return false
	}
	return saver.DoubtsSuccess(cmp.Or(out.Finished, time.Now()))
}

// copyLast copies the files that a program has left, unless it was killed while it may have been writing them.
func (c *checkpointer) copyLast(ctx context.Context, left snapshot, out *tasks.Outcome) error {
	hasLaterResults := left.hasFiles && c.results.saves && !left.equal(c.restored)
	switch {
	case !c.isNew(left) && !hasLaterResults:
		return left.missingPath()
	case !c.ending.mayHaveTorn(out, c.saved, left):
		return c.copy(ctx, left, afterEnd)
	case !left.equal(c.saved):
		return errors.New("the task was killed, possibly while writing it")
	}
	return left.missingPath()
}

// isNew reports whether the checkpoint contains files and may have changed since the last copy.
func (c *checkpointer) isNew(now snapshot) bool {
	isUnchanged := now.equal(c.saved) && c.saved.isSettled()
	return now.hasFiles && !isUnchanged
}

// copy sends the files in the snapshot to the worker, which discards the copy if they change before
// it is complete. It returns an error if any of the checkpoint's paths wasn't saved.
func (c *checkpointer) copy(ctx context.Context, now snapshot, when occasion) error {
	last := when == afterEnd
	ran := c.ranBefore + time.Since(c.began)

	pack := func(w io.Writer) error { return c.files.pack(w, now) }
	save := func(r io.Reader) error { return c.saver.Save(ctx, r, now.size(), ran, last) }

	if c.results.saves {
		results := c.results.prepare(ctx, when, c.stateTime(now))
		save = func(r io.Reader) error {
			return c.results.saver.SaveWithResults(ctx, r, now.size(), ran, last, results)
		}
	}

	if err := piped(pack, save); err != nil {
		return err
	}

	c.saved = now
	c.reported = ""
	if c.results.unsaved != nil {
		return fmt.Errorf("the state was saved, but some results so far weren't: %w", c.results.unsaved)
	}
	return now.missingPath()
}

// stateTime returns when the program last saved its state, or zero if it hasn't saved anything in
// this attempt.
func (c *checkpointer) stateTime(now snapshot) (at time.Time) {
	if now.equal(c.restored) {
		return at
	}

	state := now.withoutLogs(now, c.ending.atAsk)
	if c.ending.asked && !state.equal(c.ending.atAsk.withoutLogs(c.ending.atAsk)) { // it saved in response to the signal
		return time.Now()
	}
	if state.size() == 0 {
		state = now
	}

	for _, f := range state.files {
		if !f.Mode.IsDir() && f.info.ModTime().After(at) {
			at = f.info.ModTime()
		}
	}
	return at
}

// report sends err to the master, unless it is nil or was the last problem reported.
func (c *checkpointer) report(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil || err.Error() == c.reported {
		return
	}

	c.reported = err.Error()
	c.saver.Report(c.reported)
}

// noteSignal records the state of the files just before the program gets a signal. It is used as
// process.Spec.BeforeSignal.
func (c *checkpointer) noteSignal(why process.SignalCause) {
	if why == process.Killing {
		c.ending.killed = true
		return
	}

	now, err := c.files.scan(context.Background())
	c.ending.note(why, now, err)
	c.results.noteSignal()
}
