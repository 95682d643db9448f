package worker

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"reflect"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/wire"
)

// CheckpointStore stores copies of checkpoints until their masters have fetched them.
type CheckpointStore interface {
	// Take stores the data of r, about size bytes, under its hash. After an error it has stored nothing.
	Take(ctx context.Context, r io.Reader, size int64) (tasks.Content, error)
	// Discard undoes Take. It must not block.
	Discard(c *tasks.Content)
}

// maxCheckpointRetry is the longest wait before a copy is reported again to a master that could not store it.
const maxCheckpointRetry = time.Minute

// checkpoints sends the saved copies of an attempt's checkpoint to its master. The attempt's
// outcome waits for them, so that the next attempt resumes from the last one. Worker.mu guards it.
// Most methods that end in Locked accept a nil receiver, which stands for a task without a
// checkpoint.
type checkpoints struct {
	a *attempt // constant

	// waiting holds at most two copies that the master has yet to respond to. The master may be
	// fetching the first, and on a slow link it would never finish if each new copy replaced that
	// one.
	waiting    []tasks.CheckpointCopy
	reportedOn *wire.Link  // the link on which waiting[0] was reported and an answer is due
	retry      *time.Timer // reports the copy again after the master answered CheckpointFailed
	latest     string      // hash of the newest copy; initially the one that the attempt resumed from
	recorded   string      // hash of the copy that has a record in the journal, see checkpoint_record.go
	problem    string      // the last problem passed to Report since the newest copy
	succeeded  bool        // the attempt has an outcome that needs no checkpoint

	blobs savedBlobs
}

// newCheckpoints returns the checkpoints of a, or nil if its task has none.
func newCheckpoints(a *attempt) *checkpoints {
	spec := a.task.Checkpoint
	if spec == nil || a.w.cfg.Checkpoints == nil {
		return nil
	}

	c := &checkpoints{a: a}
	if len(spec.From) > 0 {
		c.latest = spec.From[0].Blob
		c.blobs.latest = spec.From[0].Results
		c.blobs.atMaster = c.blobs.latest.Blobs()
	}
	return c
}

// Save implements execution.CheckpointSaver.
func (c *checkpoints) Save(ctx context.Context, r io.Reader, size int64, ran time.Duration, last bool) error {
	return c.SaveWithResults(ctx, r, size, ran, last, func() (*tasks.CheckpointResults, error) { return nil, nil })
}

// SaveWithResults implements workdir.ResultSaver.
func (c *checkpoints) SaveWithResults(ctx context.Context, r io.Reader, size int64, ran time.Duration, last bool, results func() (*tasks.CheckpointResults, error)) (err error) {
	c.setSaving(true)
	defer c.setSaving(false)

	taken := tasks.CheckpointCopy{Ran: ran}
	if taken.Content, err = c.take(ctx, r, size, last); err != nil {
		return err
	}

	if taken.Results, err = results(); err != nil {
		c.a.w.cfg.Checkpoints.Discard(&taken.Content)
		return err
	}

	c.add(taken, last)
	c.record()
	return nil
}

func (c *checkpoints) take(ctx context.Context, r io.Reader, size int64, last bool) (tasks.Content, error) {
	w := c.a.w
	if !last && !w.hasRoomForCopy(size) {
		return tasks.Content{}, fmt.Errorf("the worker's disk is too full for a copy of %d bytes; hint: free some space there", size)
	}
	return w.cfg.Checkpoints.Take(ctx, r, size)
}

// add makes taken, which is already in the store, the newest copy, and queues it for the master. It
// discards a copy that is unchanged or no longer wanted.
func (c *checkpoints) add(taken tasks.CheckpointCopy, last bool) {
	w := c.a.w
	w.mu.Lock()
	defer w.mu.Unlock()

	c.problem = ""
	isRepeated := taken.Blob == c.latest && reflect.DeepEqual(taken.Results, c.blobs.latest)
	isUnwanted := c.a.stop.isDropped() || c.a.stop.killed
	if isRepeated || isUnwanted {
		w.cfg.Checkpoints.Discard(&taken.Content)
		return
	}

	inTransit := 0
	if c.reportedOn != nil && c.reportedOn == c.a.link {
		inTransit = 1
	}
	c.keepFirstLocked(inTransit)

	c.latest = taken.Blob
	c.blobs.latest = taken.Results
	c.waiting = append(c.waiting, taken)
	if !last { // for the last copy, endLocked decides from the outcome whether it is needed
		c.sendLocked()
	}
}

// hasRoomForCopy reports whether storing a copy of size bytes would leave the running program
// enough disk space to write its next checkpoint.
func (w *Worker) hasRoomForCopy(size int64) bool {
	if w.cfg.Cache == nil {
		return true
	}

	free := w.cfg.Cache.FreeBytes()
	isUnknown := free == 0
	return isUnknown || free/2 >= size
}

// Report implements execution.CheckpointSaver.
func (c *checkpoints) Report(problem string) {
	a := c.a
	a.w.cfg.log().Warn("worker: checkpoint not saved", "task", a.key.Task, "attempt", a.key.N, logs.Quoted("cause", problem))

	a.w.mu.Lock()
	defer a.w.mu.Unlock()

	c.problem = problem
	c.sendProblemLocked()
}

// sendProblemLocked tells the master why a checkpoint could not be saved, if there is such a
// problem. It is sent again on each new link, and after each copy that the master has kept, because
// the master then forgets it.
func (c *checkpoints) sendProblemLocked() {
	if c != nil && c.problem != "" && c.a.link != nil {
		c.a.link.SendCheckpointProblem(c.a.key, c.problem)
	}
}

// waitsLocked reports whether there is a copy that the master has not answered.
func (c *checkpoints) waitsLocked() bool { return c != nil && len(c.waiting) > 0 }

// sendLocked reports the first waiting copy to the master, unless it has already been reported on
// the current link.
func (c *checkpoints) sendLocked() {
	if !c.waitsLocked() {
		return
	}

	if l := c.a.link; l != nil && l != c.reportedOn {
		c.reportedOn = l
		l.SendCheckpoint(c.a.key, c.waiting[0])
	}
}

// keepFirstLocked discards all copies but the first n.
func (c *checkpoints) keepFirstLocked(n int) {
	if c == nil {
		return
	}

	for i := range c.waiting[n:] {
		c.discardLocked(&c.waiting[n+i].Content)
	}
	c.waiting = c.waiting[:n]
	c.sweepBlobsLocked()

	if n == 0 {
		c.reportedOn = nil
	}
	if c.retry != nil {
		c.retry.Stop()
	}
}

// endLocked is called when the runner has returned with outcome o. A success makes the waiting
// copies unnecessary. They are still kept if there is no link, because the master may have ended
// the task and would then ignore that outcome.
func (c *checkpoints) endLocked(o *tasks.Outcome) {
	if c == nil {
		return
	}

	c.succeeded = o.Code == tasks.OK && !c.a.stop.isGivenUp()
	if c.a.link != nil {
		c.dropAfterSuccessLocked()
	}
	c.sendLocked() // don't make the outcome wait for the retry timer
}

// dropAfterSuccessLocked discards the waiting copies if the attempt has succeeded. It is called
// when the master is waiting for the outcome.
func (c *checkpoints) dropAfterSuccessLocked() {
	if c != nil && c.succeeded {
		c.keepFirstLocked(0)
	}
}

// giveUpLocked discards the copies, so that the outcome does not wait for them.
func (c *checkpoints) giveUpLocked() {
	if c.waitsLocked() {
		c.keepFirstLocked(0)
		c.continueLocked()
	}
}

// continueLocked reports the next copy. After the last one it sends the outcome, if the attempt has ended.
func (c *checkpoints) continueLocked() {
	a := c.a
	c.sendLocked()

	if a.phase == wire.Finished && a.link != nil && !c.waitsLocked() {
		a.w.replyLocked(a, a.link)
		a.w.changed.Broadcast() // Drain may wait for the copies
	}
}

// CheckpointAnswered handles a master's answer to the report of a checkpoint copy. A copy that the
// master could not store is offered again only while the attempt is running, so a final copy that
// doesn't fit is discarded.
func (w *Worker) CheckpointAnswered(l *wire.Link, k wire.Key, hash string, answer wire.CheckpointAnswer) {
	w.mu.Lock()
	defer w.mu.Unlock()

	a := w.attemptOfLocked(l, k)
	if a == nil || !a.checkpoints.waitsLocked() || a.checkpoints.waiting[0].Blob != hash {
		return
	}

	c := a.checkpoints
	c.reportedOn = nil

	switch answer {
	case wire.CheckpointKept:
		c.blobs.atMaster = c.waiting[0].Results.Blobs()
		c.sendProblemLocked()
	case wire.CheckpointUnwanted:
		c.blobs.atMaster = nil
	}

	isNewest := len(c.waiting) == 1
	if answer == wire.CheckpointFailed && isNewest && a.phase == wire.Running {
		c.retryLaterLocked()
		return
	}

	c.discardLocked(&c.waiting[0].Content)
	c.waiting = c.waiting[1:]
	c.sweepBlobsLocked()
	c.continueLocked()
}

// retryLaterLocked reports the waiting copy again after a pause.
func (c *checkpoints) retryLaterLocked() {
	w := c.a.w
	every := cmp.Or(c.a.task.Checkpoint.Every, tasks.DefaultCheckpointEvery)

	c.retry = time.AfterFunc(min(every, maxCheckpointRetry), func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		c.sendLocked()
	})
}
