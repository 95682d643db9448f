package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// maxFetches limits how many attempts' files are downloaded from one worker at the same time.
const maxFetches = 16

// outputFetch copies the files that an attempt made to this node, and then ends or retries the task. The worker keeps
// the files until the ack.
type outputFetch struct {
	t       *task
	a       *attempt
	w       *worker
	link    *wire.Link // the link that was up when the download began; Master.mu guards it
	boot    string     // boot id of the worker's agent when it produced the files
	outcome tasks.Outcome
	arrived func() // tells the scheduler that the download has ended

	spec        []byte // the encoded task
	workerSpeed int64
	kin         resultKin // derived from spec and workerSpeed

	unsynced   []tasks.OutputFile // files that are downloaded and held, but not yet synced to disk
	isOwnValue bool               // the only file is a return value, which only the waiting caller can read
	wasFull    bool               // the last download failed because the disk was full
	hasWaited  bool               // the files have waited for disk space, so the run starts no tasks until they are stored
}

// startFetch starts the goroutine that fetches the files in o, the outcome of a.
func (a *attempt) startFetch(l *wire.Link, o tasks.Outcome) {
	t := a.t
	m := t.run.m
	if m.closed { // the worker sends the result again after the master restarts
		return
	}

	t.limitKeptChangesLocked(&o)

	f := &outputFetch{t: t, a: a, w: a.worker(), link: l, boot: l.Peer().Boot, outcome: o}
	f.isOwnValue = len(o.Outputs) == 1 && o.Outputs[0].Name == opaque.ResultName && !t.run.isDetachedLocked() && !t.run.Options.Reuse
	f.spec = t.Spec
	f.workerSpeed = f.w.speed()
	f.arrived = func() {}
	if !isBackgroundFetch(&o) {
		f.arrived = m.sched.Returning(a.seat.Worker, t.Class, filesSize(o.Outputs))
	}
	a.free()

	ctx, cancel := context.WithCancel(m.ctx)
	extra := a.allocExtra()
	extra.stopFetch = cancel
	extra.fetchesSaved = o.Code == tasks.Cancelled || o.Code == tasks.Timeout
	extra.ran = o.Finished.Sub(o.Started)

	m.wg.Go(func() {
		defer cancel()
		f.run(ctx)
	})
}

func (f *outputFetch) run(ctx context.Context) {
	f.a.awaitTranscript(ctx)

	err := f.fetchInTurn(ctx)
	for err != nil && f.awaitWorker(ctx) {
		err = f.fetchInTurn(ctx)
	}
	if err != nil && ctx.Err() == nil && f.dropKeptChanges() {
		err = f.fetchInTurn(ctx)
	}
	eachFile(f.unsynced, f.w.m.cfg.Contents.Release)

	if err == nil && f.t.run.Options.Ephemeral {
		err = f.loadValue()
	}

	var listing treeListing
	if err == nil && f.t.run.Options.Reuse {
		listing = f.w.m.listTree(ctx, &f.outcome)
	}

	f.w.m.mu.Lock()
	defer f.w.m.scheduleAndUnlock()

	if r := f.t.reuse(); r != nil && f.isWantedLocked() {
		r.listing = listing
	}
	f.arrived()
	f.finishLocked(err)
}

// fetchInTurn fetches the files as soon as the worker has fewer than maxFetches transfers.
func (f *outputFetch) fetchInTurn(ctx context.Context) error {
	if !hasFiles(&f.outcome) {
		return nil
	}

	if !f.isOwnValue {
		f.kin = newResultKin(f.spec, f.workerSpeed)
	}

	turns := f.w.fetching
	if isBackgroundFetch(&f.outcome) {
		turns = f.w.fetchingInBackground
	}

	turns <- struct{}{}
	defer func() { <-turns }()
	return f.fetchWhenRoom(ctx)
}

// awaitWorker is called after a download has failed, and reports whether to try again. It returns
// false if the worker stayed connected. Otherwise it first waits for the worker to answer again.
func (f *outputFetch) awaitWorker(ctx context.Context) bool {
	m, w, extra := f.w.m, f.w, f.a.extra
	m.mu.Lock()
	defer m.mu.Unlock()

	if w.link == f.link && w.answers() {
		return false
	}

	extra.stalled = true
	for ctx.Err() == nil && (!w.answers() || w.reattaching) {
		m.mu.Unlock()
		select {
		case <-time.After(watchInterval):
		case <-ctx.Done():
		}
		m.mu.Lock()
	}

	extra.stalled = false
	f.link = w.link
	return ctx.Err() == nil && !extra.forgotten
}

// finishLocked hands the outcome to the task. err is the error of the transfer.
func (f *outputFetch) finishLocked(err error) {
	a, w := f.a, f.w
	a.extra.stopFetch = nil
	if !f.isWantedLocked() {
		if err == nil && !f.w.m.closed {
			eachFile(f.outcome.Outputs, f.w.m.cfg.Contents.Release)
		}
		return
	}

	if err != nil {
		if !f.isAvailableLocked() || a.extra.forgotten {
			a.lose(cmp.Or(w.dialErr, err))
			return
		}
		if errors.Is(err, taskerr.ErrBlobNotFound) && f.t.survivesLoss() { // for example, the worker's cache was deleted
			w.link.SendAck(a.key(), wire.MaxFrameBytes)
			a.lose(err)
			return
		}
		f.outcome = f.failureLocked(err)
	}

	a.handleOutcome(&f.outcome)
	if w.link != nil && !a.hasFailed() {
		f.t.run.attempts.ack(f.t, w.link, a.key(), wire.MaxFrameBytes)
	}
}

// survivesLoss reports whether t gets another attempt if one is lost.
func (t *task) survivesLoss() bool {
	return t.Stop == 0 && !t.run.Options.AtMostOnce() && t.hasAttemptsLeft()
}

// isWantedLocked reports whether the task still waits for these files.
func (f *outputFetch) isWantedLocked() bool { return !f.w.m.closed && f.a.isOpen() && !f.t.hasEnded() }

// isAvailableLocked reports whether the agent that has the files is connected.
func (f *outputFetch) isAvailableLocked() bool { return f.w.link != nil && f.w.boot == f.boot }

// failureLocked returns the outcome of an attempt whose files could not be fetched.
func (f *outputFetch) failureLocked(err error) tasks.Outcome {
	o := tasks.Outcome{Code: tasks.Internal, Text: err.Error(), Started: f.outcome.Started, Finished: f.outcome.Finished}
	if f.t.Stop == 0 {
		return o
	}

	o.Code = tasks.Cancelled
	o.Text = "cancelled while its files were being downloaded: " + o.Text
	if f.w.m.cfg.Contents.Full(err) {
		o.Text = phrase.FilesDroppedText + f.w.m.hostName()
		o.Cause = &tasks.Cause{FilesDroppedOn: f.w.m.hostName()}
	}
	return o
}

// fetchWhenRoom downloads the files. While the disk is full, it removes ended tasks or waits for
// space. It gives up when the worker no longer has the files, or when ctx ends because the task was
// cancelled.
func (f *outputFetch) fetchWhenRoom(ctx context.Context) error {
	m, t := f.w.m, f.t

	defer func() {
		if f.hasWaited {
			m.mu.Lock()
			defer m.scheduleAndUnlock()
			f.waitForRoomLocked(-1)
		}
	}()

	for {
		err := f.storeFiles(ctx)
		if err == nil {
			return nil
		}
		if !m.cfg.Contents.Full(err) {
			return err
		}

		if f.dropKeptChanges() {
			continue
		}

		files := demand{fileBytes: filesSize(f.outcome.Outputs), hasRun: true}
		made := m.room.free(files)
		if !made {
			made = f.checkpointGivesWay(files)
		}
		if !made && !f.hasWaited {
			f.hasWaited = true
			m.mu.Lock()
			f.waitForRoomLocked(1)
			m.mu.Unlock()
			m.cfg.log().Warn("tasks: a task's files are waiting for disk space", "task", t.ID, "cause", err)
		}
		if !made {
			f.showLackOfRoom(true)
			select {
			case <-time.After(roomInterval):
			case <-ctx.Done():
			}
		}

		m.mu.Lock()
		mayRetry := t.Stop == 0 || made && ctx.Err() == nil // a cancelled task may use space that was just freed, but doesn't wait for more
		isOffered := f.w.link == f.link && !f.a.extra.forgotten
		wanted := f.isWantedLocked() && isOffered && mayRetry
		if wanted && !made {
			t.noticeNoRoom(err)
		}
		m.mu.Unlock()

		if !wanted {
			return err
		}
	}
}

// waitForRoomLocked adds n to the number of tasks whose files are waiting for disk space. While
// there are any, the run starts no more tasks.
func (f *outputFetch) waitForRoomLocked(n int) {
	t := f.t
	e := t.run.allocExtraLocked()
	e.noRoom += n
	f.w.m.room.waitingFetches += n
	t.allocExtra().waitsForRoom = n > 0
	f.w.m.sched.Suspend(&t.run.Group, t.Class, e.noRoom > 0)
}

// showLackOfRoom sets whether the task's status says that its files are waiting for disk space.
func (f *outputFetch) showLackOfRoom(lacks bool) {
	f.w.m.mu.Lock()
	defer f.w.m.mu.Unlock()

	f.t.allocExtra().waitsForRoom = lacks
}

// loadValue reads the value of a function that arrived as a file into the outcome of an ephemeral
// task, and releases the file.
func (f *outputFetch) loadValue() (err error) {
	o := &f.outcome
	c := outputs.ValueContent(o, f.t.Class.Kind())
	if c == nil {
		return nil
	}

	o.Value, err = f.w.m.cfg.Contents.Load(c)
	f.w.m.cfg.Contents.Release(c)
	o.Outputs = o.Outputs[:len(o.Outputs)-1]
	return err
}

// An attempt's files of up to smallFileBytes are downloaded in parallel, at most maxSmallFetches at
// a time, so that they share a round trip.
const (
	smallFileBytes  = 1 << 20
	maxSmallFetches = 8
)

// measuredContents is implemented by a Contents that can reserve disk space.
type measuredContents interface {
	// Promise reserves space for files until done is called. If they don't fit, it returns an error
	// for which Full is true. If probe is set, it doesn't trust the free space that the disk
	// reports.
	Promise(ctx context.Context, files []*tasks.Content, probe bool) (done func(), err error)
}

// storeFiles downloads and holds the files of the outcome, and replaces their blob names with
// hashes. For a durable task it also syncs them to disk. It may be called again after an error, and
// doesn't download the files again if only the sync failed.
func (f *outputFetch) storeFiles(ctx context.Context) error {
	if f.unsynced == nil {
		files := slices.Clone(f.outcome.Outputs)
		if err := f.fetchIfRoom(ctx, files); err != nil {
			return err
		}
		f.unsynced = files
	}

	if f.t.run.durable && !f.isOwnValue { // a power cut would also end the only caller who can read the value
		if err := f.w.m.syncAll(fileContents(f.unsynced)); err != nil {
			return fmt.Errorf("store the output files: %w", err)
		}
	}

	copy(f.outcome.Outputs, f.unsynced)
	f.unsynced = nil
	return nil
}

func isGroup(spec []byte) bool {
	what, err := wire.DecodeTask(spec)
	return err == nil && opaque.IsGroup(&what)
}

// fileContents returns the contents of the files that are stored as blobs rather than inline.
func fileContents(files []tasks.OutputFile) (cs []*tasks.Content) {
	eachFile(files, func(c *tasks.Content) { cs = append(cs, c) })
	return cs
}

// fetchIfRoom downloads the files like fetchFiles, but fails without downloading anything unless
// they all fit on the disk.
func (f *outputFetch) fetchIfRoom(ctx context.Context, files []tasks.OutputFile) error {
	store := f.w.m.cfg.Contents
	if measured, ok := store.(measuredContents); ok {
		done, err := measured.Promise(ctx, fileContents(files), f.wasFull)
		if err != nil {
			return err
		}
		defer done()
	}

	if f.hasWaited {
		f.showLackOfRoom(false)
	}

	err := f.fetchFiles(ctx, files)
	f.wasFull = err != nil && store.Full(err)
	return err
}

// fetchFiles downloads the files that aren't inline. After an error, it discards those that it has
// already downloaded.
func (f *outputFetch) fetchFiles(ctx context.Context, files []tasks.OutputFile) error {
	var (
		wg       sync.WaitGroup
		firstErr atomic.Pointer[error]
	)
	fetched := make([]bool, len(files))
	places := make(chan struct{}, maxSmallFetches)

	fetch := func(i int) {
		defer func() { <-places }()

		name := files[i].Blob
		how := f.wishesFor(&files[i])
		if err := f.w.m.cfg.Contents.Fetch(ctx, f.w.ID, &files[i].Content, how); err != nil {
			err = fmt.Errorf("output %q: %w", files[i].Name, err)
			firstErr.CompareAndSwap(nil, &err)
			return
		}

		if !how.SkipsHash {
			f.noteResultHeld(name, &files[i].Content)
		}
		fetched[i] = true
	}

	for i := range files {
		if files[i].Blob == "" {
			continue
		}

		places <- struct{}{}
		if firstErr.Load() != nil {
			break
		}

		// One large file fills the link, unless it comes as differences, which takes several steps.
		fillsLink := files[i].Size > smallFileBytes && f.kin.family == ""
		if fillsLink || len(files) == 1 {
			fetch(i)
		} else {
			wg.Go(func() { fetch(i) })
		}
	}
	wg.Wait()

	err := firstErr.Load()
	if err == nil {
		return nil
	}

	for i := range files {
		if fetched[i] {
			f.w.m.cfg.Contents.Discard(&files[i].Content) // the next try needs the space
		}
	}
	return *err
}

// wishesFor says how to download a file. No later task can refer to the value of a call in a group,
// because such calls have no futures.
func (f *outputFetch) wishesFor(file *tasks.OutputFile) blob.Wishes {
	return blob.Wishes{Kin: f.kin.of(file), IsValue: f.isOwnValue, SkipsHash: f.isOwnValue && isGroup(f.spec), NeedsTrust: f.needsTrust(file)}
}
