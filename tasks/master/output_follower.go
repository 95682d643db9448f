package master

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/wire"
)

// EventType is the type of an Event.
type EventType uint8

const (
	EventStarted EventType = iota + 1
	EventOutput            // the task wrote something
	EventAgain             // clients now see another attempt, from its beginning; discard the earlier output
	EventResult            // the task has ended
	EventNotice            // a message for people about the run; only after Notify
)

// Event is one thing that happened to a task that is followed.
type Event struct {
	Type     EventType
	Task     tasks.ID
	Retry    tasks.ID // see tasks.Result; only from a JobFollower
	Index    int
	Worker   string // the worker's name
	WorkerID string
	Attempt  uint32
	Stream   wire.Stream     // set for EventOutput
	Output   []byte          // set for EventOutput; the receiver may keep it
	Cut      int64           // for EventOutput, the number of bytes missing before Output, or between its head and tail
	Result   *tasks.Result   // set for EventResult; must not be modified
	Text     string          // set for EventNotice; a single line
	Progress *tasks.Progress // set for an EventNotice that replaces an earlier one
	Detach   DetachStep      // set for an EventNotice about tasks.Change.Detach
	Failed   bool            // for EventAgain, true if the previous attempt failed and Options.Retry applies
}

// Follower receives the output and results of a run's tasks. The events of each task arrive in
// order.
//
// If the submitter's follower stops calling Next, tasks have to wait once they have filled their
// output window. Followers that attach to a stored run later never delay a task.
//
// A Follower must be closed, and only one goroutine may use it at a time.
type Follower struct {
	run     *Run // constant
	all     bool // constant: it follows all tasks of the run, including tasks that are added later
	watches bool // it reads transcripts at its own pace (output_latefollower.go); Master.mu guards it

	// guarded by Master.mu
	queue       []*cursor   // cursors of the tasks with new events
	notices     []notice    // notices that Next has not returned yet
	left        int         // number of tasks whose result Next has not returned yet
	resultsRead uint32      // number of results that Next has returned after their complete output
	muted       bool        // Mute was called
	closed      bool        // Close was called
	abridges    bool        // Abridge was called
	lagged      bool        // it missed output, so Next ends with ErrLagged
	inOrder     bool        // keepOrder was called
	changed     bell        // wakes Next
	noticeTimer *time.Timer // set by Notify; nil if the follower wants no notices
	cursors     map[*task]*cursor
	past        pastTasks
}

// pastTasks tracks a follower's progress through the results of a durable batch that it reads from
// the journal.
type pastTasks struct {
	blocks []retention.Block // blocks left to read: their ended tasks if Loaded is set, otherwise the cancelled ones
	next   int               // position of the next task in the first block
	synced bool              // the journal has stored all earlier records that fit on the disk
	awaits uint32            // number of lateFlushes after which all these results are in the journal
	known  uint32            // number of results to read; the follower has cursors for later ones
	err    error             // why the first missing result could not be read
}

// maxPastBytes limits how many bytes of results a follower reads from the journal before Next has
// to return them.
const maxPastBytes = 1 << 20

// cursor is the position of a follower in the events of one task. Master.mu guards it.
type cursor struct {
	t             *task
	attempt       uint32
	offset        uint64          // the follower has the output of the attempt up to this offset
	backlog       []output.Chunk  // output from before the task was followed, returned first
	previous      *output.Attempt // unread output of attempt, if clients have switched to another; else nil
	queued        bool            // in Follower.queue
	startReturned bool            // Next has returned the start of attempt
	done          bool            // Next has returned the result
	backlogOnDisk bool            // backlog has yet to be read from disk
	loaded        *tasks.Result   // the result with its output, read from disk; nil if that is in memory

	watching
}

// followLocked attaches a new follower to the tasks ts of r.
//
// If watches is set and the run keeps transcripts, the follower reads those and never delays a
// task. Otherwise it only gets the head and tail of earlier output. If all is set, it also follows
// tasks that are added later, and ts must contain all current tasks.
func (r *Run) followLocked(ts []*task, all, watches bool) *Follower {
	f := &Follower{run: r, all: all, left: len(ts), cursors: make(map[*task]*cursor, len(ts))}

	f.watches = watches && r.transcribes()

	b := r.batch
	past := all && b != nil && b.hasStoredTasksLocked() // ended tasks are read from the journal
	for _, t := range ts {
		if !past || !t.state().Final() {
			f.addTaskLocked(t)
		}
	}

	if past {
		b.flushLocked()
		f.left = int(r.count)
		f.past.known = b.stored.known
		f.past.awaits = b.stored.flushes.begun
		for _, block := range b.stored.item.Blocks {
			block.Loaded = true
			f.past.blocks = append(f.past.blocks, block)
		}
		if b.stored.stopped {
			f.past.blocks = append(f.past.blocks, b.stored.notLoaded()...)
		}
	}

	if r.followers == nil {
		r.followers = followers{}
	}
	r.followers[f] = struct{}{}
	return f
}

// addTaskLocked makes f follow t, which is in memory.
func (f *Follower) addTaskLocked(t *task) {
	c := &cursor{t: t, attempt: t.shown}
	f.cursors[t] = c

	if o := t.output; o != nil && f.watches {
		c.skips = f.abridges
		c.attachedAt = o.Received
		c.hadEnded = t.state().Final()
	} else if o != nil && o.Received > 0 {
		c.offset = o.Received
		c.backlogOnDisk = t.outputOnDisk
		if !f.muted {
			c.backlog = o.Backlog()
		}
	}

	if t.shown > 0 || t.state().Final() {
		f.wakeLocked(c)
	}
}

// readPastLocked returns a function that performs the next step of reading results from the
// journal, and must be called without the lock. It returns nil if no results are left, or if their
// records are waiting for disk space.
func (f *Follower) readPastLocked() (load func()) {
	if len(f.past.blocks) == 0 || f.run.m.closed {
		return nil
	}
	if !f.past.synced {
		return func() {
			f.run.m.syncJournal()
			f.past.synced = true
		}
	}

	flushes := f.run.batch.stored.flushes
	if flushes.ended < f.past.awaits {
		f.run.m.room.watchLocked()
		return nil
	}
	f.past.err = cmp.Or(f.past.err, flushes.err)

	block := f.past.blocks[0]
	return func() { f.loadPast(block) }
}

// loadPast reads results of the first block from the journal.
func (f *Follower) loadPast(block retention.Block) {
	m := f.run.m
	n := f.past.next

	var read []*task
	ended, err := record.Ended(m.cfg.Journal, block.Span)
	for size := int64(0); n < block.Len && size < maxPastBytes; n++ {
		if ended[taskid.Plus(block.First, n)] != block.Loaded {
			continue
		}

		r, number, readErr := m.archive.Task(taskid.Plus(block.First, n))
		if readErr != nil {
			err = cmp.Or(err, readErr)
			continue
		}
		if number < f.past.known || !block.Loaded {
			read = append(read, f.run.endedTask(r))
			size += output.Bytes(r)
		}
	}

	if err != nil { // log it, because Run.Results can't return errors
		m.cfg.log().Error("tasks: results cannot be read", "run", f.run.id, "err", err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if m.retention.Item(f.run.id) == nil { // it was removed, so results may be missing
		err = cmp.Or(err, tasks.ErrUnknown)
	}
	f.past.err = cmp.Or(f.past.err, err)

	f.past.next = n
	if n == block.Len {
		f.past.blocks = f.past.blocks[1:]
		f.past.next = 0
	}

	for _, t := range read {
		f.addTaskLocked(t)
	}
}

// loadOutput reads the result of a task whose output is on disk.
func (f *Follower) loadOutput(c *cursor) {
	r := f.run.m.resultFor(snapshot{c.t.result, true})
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()

	c.loaded = r
	if c.backlogOnDisk && !f.muted {
		c.backlog = output.BacklogOf(r)
	}
	c.backlogOnDisk = false
}

// Mute ends the delivery of output. Tasks no longer wait for this follower to read.
func (f *Follower) Mute() {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()

	f.muted = true
	for t, c := range f.cursors {
		c.backlog, c.previous = nil, nil
		t.updateWindows()
	}
}

// keepOrder makes Next return all events of an ended task together. Tasks that had ended before the follower was
// attached then come in the order of their submission.
func (f *Follower) keepOrder() {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()
	f.inOrder = true
}

// wakeLocked queues a cursor that has new events.
func (f *Follower) wakeLocked(c *cursor) {
	if !c.queued && !c.done {
		c.queued = true
		f.queue = append(f.queue, c)
	}
	f.changed.ring()
}

// notice has the fields of an EventNotice.
type notice struct {
	text     string
	progress *tasks.Progress
	detach   DetachStep
}

// noticeLocked sends a one-line message to the followers of r that want notices. It does nothing if
// a notice with the same key was already sent for r.
func (r *Run) noticeLocked(key, text string) {
	if r.extra != nil && r.extra.noticed[key] {
		return
	}

	for f := range r.followers {
		if f.noticeTimer == nil {
			continue
		}

		if r.allocExtraLocked().noticed == nil {
			r.extra.noticed = map[string]bool{}
		}
		r.extra.noticed[key] = true
		f.notices = append(f.notices, notice{text: text})
		f.changed.ring()
	}
}

// Next waits for the next event. It returns io.EOF after the result of the last task, or ErrClosed
// if the Master is closed first. If some results can't be read from the journal, it returns that
// error after the other stored results.
func (f *Follower) Next(ctx context.Context) (Event, error) {
	for {
		e, load, err := f.nextInMemory(ctx)
		if load == nil {
			return e, err
		}
		load()
	}
}

// nextInMemory implements Next for events that are in memory. If the next event is on disk, it
// returns a function that loads it instead, which must be called without the lock.
func (f *Follower) nextInMemory(ctx context.Context) (e Event, load func(), err error) {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()
	for {
		if len(f.notices) > 0 {
			e = Event{Type: EventNotice, Text: f.notices[0].text, Progress: f.notices[0].progress, Detach: f.notices[0].detach}
			f.notices = f.notices[1:]
			return e, nil, nil
		}

		for len(f.queue) > 0 {
			c := f.queue[0]
			if c.t.outputOnDisk && !c.done && c.loaded == nil {
				return e, func() { f.loadOutput(c) }, nil
			}
			if load := f.refillLocked(c); load != nil {
				return e, load, nil
			}

			if e, ok := f.nextEventLocked(c); ok {
				// Tasks take turns. But a result that was loaded from disk takes memory, so its task goes first.
				goesFirst := c.loaded != nil || f.watches && len(c.backlog) > 0 || f.inOrder && c.t.state().Final()
				if !goesFirst || c.done {
					f.queue = append(f.queue[1:], c)
				}
				return e, nil, nil
			}

			c.queued = false
			f.queue = f.queue[1:]
		}

		if load := f.readPastLocked(); load != nil {
			return e, load, nil
		}

		complete := f.left == 0 && (!f.all || f.run.sealed)
		if complete && f.lagged {
			return e, nil, ErrLagged
		}
		if f.past.err != nil || complete {
			return e, nil, cmp.Or(f.past.err, io.EOF)
		}
		if err := f.run.m.waitLocked(ctx, &f.changed); err != nil {
			return e, nil, err
		}
	}
}

// nextEventLocked returns the next event of one task, if there is one.
func (f *Follower) nextEventLocked(c *cursor) (Event, bool) {
	t := c.t
	if c.done {
		return Event{}, false
	}
	if t.isReused() && !t.state().Final() { // a reused task starts and ends in one step
		return Event{}, false
	}

	e := Event{Task: t.ID, Index: int(t.index), Attempt: t.shown}
	switch {
	case t.result != nil:
		e.Worker, e.WorkerID = t.result.Worker, t.result.WorkerID
	case t.worker() != nil:
		e.Worker, e.WorkerID = t.worker().Info.Name, t.worker().Info.ID
	}

	// The rest of the attempt that was shown before comes first.
	if c.attempt != t.shown {
		if !f.muted {
			if p := c.nextOfPrevious(f.takesChunks()); p.Data != nil {
				e.Attempt = c.attempt
				return e.withOutput(p), true
			}
		}
		again := c.offset > 0
		e.Failed = again && t.isRetriedAfter(c.attempt)
		c.enterShown(f.takesChunks())
		if again {
			e.Type = EventAgain
			return e, true
		}
	}

	hasStarted := t.state() == tasks.StateRunning || t.state().Final() && t.result.Attempt > 0
	if hasStarted && !c.startReturned {
		c.startReturned = true
		e.Type = EventStarted
		return e, true
	}

	// The stored output comes before the output that has arrived since.
	if len(c.backlog) > 0 {
		p := c.backlog[0]
		c.backlog = c.backlog[1:]
		return e.withOutput(p), true
	}

	wantsOutput := f.takesChunks() && !f.closed && !c.rereads
	if o := t.output; wantsOutput && o != nil && c.offset < o.Received {
		if p := o.After(c.offset); p.Data != nil {
			c.offset = p.End()
			c.reader.Had(p)
			t.updateWindows()
			return e.withOutput(p), true
		}
		c.offset = o.Received
	}

	if !t.state().Final() {
		return Event{}, false
	}
	e.Type = EventResult
	e.Result = t.run.delivery.read(f, t, f.takeResultLocked(c))
	return e, true
}

// takeResultLocked returns the result of an ended task, and ends its cursor.
func (f *Follower) takeResultLocked(c *cursor) *tasks.Result {
	t := c.t
	c.done = true
	f.left--
	if !f.muted && !f.abridges {
		t.outputWasRead()
		f.resultsRead++
	}
	if f.resultsRead == t.run.count {
		t.run.m.retention.NoteRead(t.run.id)
	}

	if r := c.loaded; r != nil {
		c.loaded = nil
		return r
	}
	f.run.m.historyAnswered(t.result)
	return t.result
}

// withOutput returns e as an EventOutput with the bytes of a chunk.
func (e Event) withOutput(c output.Chunk) Event {
	e.Type = EventOutput
	e.Stream = c.Stream
	e.Output = c.Data
	e.Cut = c.Cut
	return e
}

// enterShown moves c to the beginning of the attempt that is shown.
func (c *cursor) enterShown(wantsOutput bool) {
	c.attempt = c.t.shown
	c.offset = 0
	c.startReturned = false
	c.watching = watching{}
	c.previous = nil

	if c.t.output == nil || !wantsOutput {
		return
	}

	backlog, offset := c.t.output.Rewind(c.loaded)
	if hasCut(backlog) && c.t.hasWholeTranscript() {
		c.rereads = true
		return
	}

	c.backlog = backlog
	c.offset = offset
	for _, p := range backlog {
		c.reader.Had(p)
	}
}

// nextOfPrevious returns the next unread output of the cursor's attempt after another
// attempt has taken its place. EventAgain follows when all of it was read.
func (c *cursor) nextOfPrevious(takesChunks bool) output.Chunk {
	if len(c.backlog) > 0 {
		p := c.backlog[0]
		c.backlog = c.backlog[1:]
		return p
	}

	if c.previous == nil || !takesChunks || c.rereads {
		return output.Chunk{}
	}

	p := c.previous.After(c.offset)
	c.offset = max(c.offset, p.End())
	c.reader.Had(p)
	return p
}

// Close detaches the follower: its tasks no longer wait for it. Next still returns the stored output, the results of ended
// tasks, and those in the journal.
func (f *Follower) Close() {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()

	if f.closed {
		return
	}

	f.closed = true
	if f.noticeTimer != nil {
		f.noticeTimer.Stop()
	}

	delete(f.run.followers, f)
	if len(f.run.followers) == 0 {
		f.run.m.retention.Delivered(f.run.id)
	}

	ended := 0
	for t := range f.cursors {
		t.updateWindows()
		if t.state().Final() {
			ended++
			f.run.m.retention.Delivered(t.ID) // only tasks that aren't in the journal have their own retention item
		}
	}

	f.run.delivery.left(f, ended)
}
