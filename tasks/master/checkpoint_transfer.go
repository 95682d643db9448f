package master

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/carried"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// A worker reports a copy of a checkpoint. The master fetches it, stores it in the journal, and then answers. Only then
// does it remove an older copy, so a failure at any step leaves the good one.

// maxSavers is how many attempts a checkpoint remembers as having saved a copy. A few are enough,
// because only open attempts matter.
const maxSavers = 8

// checkpointTransfer downloads one copy of a checkpoint from a worker. Master.mu guards link; the
// other fields are constant.
type checkpointTransfer struct {
	m      *Master
	key    wire.Key
	worker wire.Hello
	copy   tasks.CheckpointCopy
	cancel context.CancelFunc

	link *wire.Link // the link on which the copy was last reported, used for the answer
}

// expectLateCopies allows the worker of a to deliver checkpoint copies even after a is closed
// without a result. It creates the checkpoint now, because the task may no longer be in memory by
// then.
func (a *attempt) expectLateCopies() {
	t := a.t
	if what, err := wire.DecodeTask(t.Spec); err != nil || what.Checkpoint == nil {
		return
	}

	cs := &t.run.m.checkpoints
	c := cs.of(t)
	if node := a.worker().ID; !slices.Contains(c.LateWorkers, node) {
		c.LateWorkers = append(c.LateWorkers, node)
		cs.write(c, func(error) {})
	}
}

// reportedBy returns the checkpoint for a copy that the node at the other end of l reports. It returns nil if the task has
// succeeded, if its job was removed, or if that node has not run it.
func (cs *checkpoints) reportedBy(l *wire.Link, k wire.Key) *checkpoint {
	if a := cs.store.attempt(l, k); a != nil {
		return cs.of(a.t)
	}
	if c := cs.byTask[k.Task]; c != nil && slices.Contains(c.LateWorkers, l.Peer().Node) {
		return c
	}
	return nil
}

// Checkpoint handles a worker's report that it has saved a new copy of a task's checkpoint.
func (m *Master) Checkpoint(l *wire.Link, k wire.Key, reported tasks.CheckpointCopy) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.closed { // the worker reports it again after the master restarts
		return
	}

	c := m.checkpoints.reportedBy(l, k)
	if c != nil && isFirst(reported, m.checkpoints.usable(c)) { // already stored, so the earlier answer was lost
		l.SendCheckpointAnswer(k, reported.Blob, answerTo(reported, c.Copies[0]))
		return
	}
	if c == nil || !m.checkpoints.wants(c, reported) {
		l.SendCheckpointAnswer(k, reported.Blob, wire.CheckpointUnwanted)
		return
	}

	if running := c.transfers[k]; running != nil {
		if running.copy.Blob == reported.Blob && running.copy.Ran == reported.Ran {
			running.link = l
			return
		}
		running.cancel()
	}

	m.checkpoints.forgetGone(c)

	ctx, cancel := context.WithCancel(m.ctx)
	x := &checkpointTransfer{m: m, key: k, worker: l.Peer(), copy: reported, cancel: cancel, link: l}
	if c.transfers == nil {
		c.transfers = map[wire.Key]*checkpointTransfer{}
	}
	c.transfers[k] = x

	m.wg.Go(func() {
		defer cancel()
		x.run(ctx, c)
	})
}

// wants reports whether the reported copy should replace the best one. It must differ from it, and
// represent at least as much running time.
func (cs *checkpoints) wants(c *checkpoint, reported tasks.CheckpointCopy) bool {
	copies := cs.usable(c)
	if len(copies) == 0 {
		return true
	}

	mayDiffer := reported.Blob != copies[0].Blob || reported.Results != nil
	return mayDiffer && reported.Ran >= copies[0].Ran
}

func isFirst(reported tasks.CheckpointCopy, copies []record.CheckpointCopy) bool {
	return len(copies) > 0 && copies[0].Blob == reported.Blob && copies[0].Ran == reported.Ran
}

// run downloads the copy, and answers the worker. If the download fails but the worker has
// meanwhile reported the copy on a new link, it tries again, because the old link may have caused
// the failure.
func (x *checkpointTransfer) run(ctx context.Context, c *checkpoint) {
	m := x.m
	m.mu.Lock()
	defer m.mu.Unlock()

	for {
		link := x.link
		earlier := c.earlierBlobs()

		m.mu.Unlock()
		fetched, err := x.fetch(ctx, earlier, c.durable)
		m.mu.Lock()

		if err == nil || x.link == link || ctx.Err() != nil {
			x.finishLocked(c, fetched, err)
			return
		}
	}
}

// earlierBlobs lists the hashes of earlier copies' blobs.
type earlierBlobs struct {
	// Chunks that these contain needn't be downloaded again.
	states  []string
	outputs []string

	handedOver []string // the results that a worker needn't have kept
}

func (c *checkpoint) earlierBlobs() earlierBlobs {
	e := earlierBlobs{handedOver: slices.Clone(c.lostBlobs)}
	for _, saved := range c.Copies {
		for _, blob := range saved.Results.Blobs() {
			e.handedOver = append(e.handedOver, blob.Blob)
		}

		e.states = append(e.states, saved.Blob)
		if r := saved.Results; r != nil && r.Output.Bytes != nil {
			e.outputs = append(e.outputs, r.Output.Bytes.Blob)
		}
	}
	return e
}

// forgetGone removes the copies of c whose state is no longer in the store. Otherwise, releasing
// them later would drop the hold on the same blob after it has been downloaded again. A copy that
// has only lost results is kept without them.
func (cs *checkpoints) forgetGone(c *checkpoint) {
	store := cs.cfg.Contents
	before := c.bytes()
	for i, saved := range c.Copies {
		lacksState := store.Gone(*saved.Content())

		c.Copies[i].Results = carried.Without(saved.Results, func(blob tasks.Content) bool {
			isUseless := lacksState || store.Gone(blob)
			if isUseless {
				store.Discard(&blob)
				c.lostBlobs = append(c.lostBlobs, blob.Blob)
			}
			return isUseless
		})
	}

	c.Copies = cs.usable(c)
	cs.charge(cs.byJob[c.Job], c.bytes()-before)
}

// fetch downloads and holds the copy and its results. Because the state matters more, it skips
// results that don't fit on the disk, or that this node has lost after the worker handed them over.
// Any other missing result fails the whole copy, so that it doesn't replace a complete one.
func (x *checkpointTransfer) fetch(ctx context.Context, earlier earlierBlobs, durable bool) (record.CheckpointCopy, error) {
	held := record.CheckpointCopy{Blob: x.copy.Blob, Size: x.copy.Size, Ran: x.copy.Ran}
	results := x.copy.Results
	if err := x.fetchBlob(ctx, x.copy.Content, earlier.states, durable); err != nil || results == nil {
		return held, err
	}

	var broken error
	held.Results = carried.Without(results, func(blob tasks.Content) bool {
		if broken != nil {
			return true
		}

		var versions []string
		if output := results.Output.Bytes; output != nil && output.Blob == blob.Blob {
			versions = earlier.outputs
		}

		err := x.fetchBlob(ctx, blob, versions, durable)
		isLost := errors.Is(err, taskerr.ErrBlobNotFound) && slices.Contains(earlier.handedOver, blob.Blob)
		if err != nil && !isLost && !x.m.cfg.Contents.Full(err) {
			broken = err
		}
		return err != nil
	})

	if broken != nil {
		held.EachBlob(x.m.cfg.Contents.Discard)
	}
	return held, broken
}

// fetchBlob downloads and holds a blob. If durable is set, it also syncs the blob to disk.
func (x *checkpointTransfer) fetchBlob(ctx context.Context, content tasks.Content, earlier []string, durable bool) error {
	cfg := &x.m.cfg
	if err := cfg.FetchVersion(ctx, x.worker.Node, &content, earlier); err != nil || !durable {
		return err
	}

	err := cfg.Contents.Sync(&content)
	if err != nil {
		cfg.Contents.Discard(&content)
	}
	return err
}

// finishLocked makes the copy the best one, unless that is no longer wanted. err is the error of the transfer.
func (x *checkpointTransfer) finishLocked(c *checkpoint, fetched record.CheckpointCopy, err error) {
	m := x.m
	isCurrent := c.transfers[x.key] == x
	if isCurrent {
		delete(c.transfers, x.key)
	}

	if err == nil {
		isAwaited := isCurrent && !m.closed
		if isAwaited && m.checkpoints.wants(c, x.copy) {
			x.keepLocked(c, fetched)
			return
		}
		fetched.EachBlob(m.cfg.Contents.Discard)
	}

	switch {
	case m.closed: // the worker reports it again after the master restarts
	case err == nil || !isCurrent || isWithdrawn(err):
		x.link.SendCheckpointAnswer(x.key, x.copy.Blob, wire.CheckpointUnwanted)
	case x.link.Err() == nil: // otherwise the worker reports it again on the next link
		m.checkpoints.noteProblem(c, x.key.Task, fmt.Sprintf("%s could not store it: %v", m.hostName(), err))
		x.link.SendCheckpointAnswer(x.key, x.copy.Blob, wire.CheckpointFailed)
	}
}

// isWithdrawn reports whether a download failed because the worker has discarded the copy, as it
// does when the attempt succeeds.
func isWithdrawn(err error) bool {
	return errors.Is(err, taskerr.ErrBlobNotFound) && !errors.Is(err, taskerr.ErrBlobDamaged)
}

// keepLocked makes the downloaded copy the best one. The previous best copy is kept as a fallback.
func (x *checkpointTransfer) keepLocked(c *checkpoint, newest record.CheckpointCopy) {
	m := x.m
	cs := &m.checkpoints

	isProgress := len(c.Copies) == 0 || newest.Blob != c.Copies[0].Blob
	kept, dropped := cs.chooseFallback(c, newest.Blob)

	newest.SavedAt = schedule.StampOf(time.Now())
	newest.Attempt = x.key.N
	newest.Worker = x.worker.Name

	before := c.bytes()
	c.Copies = slices.Insert(kept, 0, newest)
	cs.charge(cs.byJob[c.Job], c.bytes()-before)

	c.problem = ""
	if isOpen := m.store.attempt(x.link, x.key) != nil; isOpen && isProgress {
		c.addSaver(x.key.N)
		m.cfg.History.Add(history.Event{Name: history.Saved, Task: x.key.Task, N: x.key.N})
	}
	m.cfg.log().Debug("tasks: checkpoint saved", "task", x.key.Task, "attempt", x.key.N, "bytes", x.copy.Size, "ran", x.copy.Ran)

	answer := answerTo(x.copy, newest)
	if answer != wire.CheckpointKept {
		cs.noteProblem(c, x.key.Task, m.hostName()+" stored the task's state, but not all of its results so far")
	}

	link := x.link
	cs.write(c, func(err error) {
		if err != nil { // the journal has stopped, so the worker reports the copy again after a restart
			return
		}

		for _, old := range dropped {
			old.EachBlob(m.cfg.Contents.Discard)
		}
		link.SendCheckpointAnswer(x.key, x.copy.Blob, answer)
	})
}

// answerTo returns the answer to the worker for a copy that was stored. If some of its results
// weren't stored, the answer is CheckpointUnwanted, which makes the worker send all results again.
func answerTo(reported tasks.CheckpointCopy, kept record.CheckpointCopy) wire.CheckpointAnswer {
	if len(kept.Results.Blobs()) < len(reported.Results.Blobs()) {
		return wire.CheckpointUnwanted
	}
	return wire.CheckpointKept
}

// chooseFallback selects the copy of c to keep as a fallback for a new one: the best usable copy
// whose state differs from newBlob. It returns all other copies as dropped.
func (cs *checkpoints) chooseFallback(c *checkpoint, newBlob string) (kept, dropped []record.CheckpointCopy) {
	for _, saved := range c.Copies {
		if len(kept) == 0 && saved.Blob != newBlob && !cs.cfg.Contents.Gone(*saved.Content()) {
			kept = append(kept, saved)
		} else {
			dropped = append(dropped, saved)
		}
	}
	return kept, dropped
}

// addSaver notes that an open attempt has saved a copy.
func (c *checkpoint) addSaver(attempt uint32) {
	if !slices.Contains(c.Savers, attempt) {
		c.Savers = append(c.Savers[max(0, len(c.Savers)+1-maxSavers):], attempt)
	}
}

// CheckpointProblem handles a worker's report of why it couldn't save a checkpoint.
func (m *Master) CheckpointProblem(l *wire.Link, k wire.Key, text string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if a := m.store.attempt(l, k); a != nil && !m.closed {
		a.t.noteCheckpointProblem(fmt.Sprintf("on %s: %s", l.Peer().Name, text))
	}
}

// noteCheckpointProblem records why the latest state of t wasn't saved. The text appears in the
// task's status, and is sent to its followers.
func (t *task) noteCheckpointProblem(text string) {
	cs := &t.run.m.checkpoints
	cs.noteProblem(cs.of(t), t.ID, text)
}

// noteProblem records why a checkpoint wasn't saved, logs it, and tells the task's followers. The
// task may already have ended.
func (cs *checkpoints) noteProblem(c *checkpoint, task tasks.ID, text string) {
	text = phrase.Line(text)
	if text == c.problem {
		return
	}

	c.problem = text
	cs.cfg.log().Warn("tasks: checkpoint not saved", "task", task, logs.Quoted("cause", text))
	if t := cs.store.tasks[task]; t != nil && !t.hasEnded() {
		t.run.noticeLocked("checkpoint", "a checkpoint was not saved: "+text)
	}
}
