package master

import (
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// restore is the temporary state that New uses while it reads the journal. Master.mu guards it.
type restore struct {
	record.Scanner
	m          *Master
	ends       map[tasks.ID]bool // ended tasks; the value is true until their run is found
	fetched    map[tasks.ID]bool // tasks and runs whose files were downloaded; removed once their run is found
	attempts   map[tasks.ID]record.Attempt
	stops      map[tasks.ID]tasks.StopReason
	changes    map[tasks.ID]record.Change // by run; removed once the run is found
	states     map[tasks.State][]tasks.ID // tasks by final state, for the history; "" means not ended
	unreadable map[tasks.ID]bool          // tasks and runs with a record that cannot be read
	blocks     []*restoredBlock           // in the order of their ids
	lostBlock  tasks.ID                   // the last unreadable block, whose run is unknown
	over       []*Batch                   // batches that are over, but aren't recorded as ended yet

	isBackup      bool
	backupChanges []journal.Record // the records that preventRepetition created
}

// logRecovered adds the restored tasks to the history.
func (rs *restore) logRecovered() {
	h := rs.m.cfg.History
	for state, ids := range rs.states {
		for part := range slices.Chunk(ids, 1000) {
			h.Add(history.Event{Name: history.Recovered, Tasks: part, State: state})
		}
	}
	h.Add(history.Event{Name: history.JournalOn})
}

// restoreLocked restores the tasks of earlier starts. It assigns tasks with an attempt to the worker
// that had it, which Resume dials. It queues the other tasks that have not ended.
func (m *Master) restoreLocked() error {
	rs := restore{
		Scanner:    record.Scanner{Reader: m.cfg.Journal},
		m:          m,
		states:     map[tasks.State][]tasks.ID{},
		unreadable: map[tasks.ID]bool{},
		fetched:    map[tasks.ID]bool{},
	}

	rs.readBlocks()
	rs.checkFiles()
	rs.readEnds()
	rs.readChanges()
	rs.readBackupMark()
	rs.readCheckpoints()
	rs.readTranscripts()
	remains := rs.readDeliveries()
	rs.readNotes(remains)
	rs.readReusables()
	rs.readConsumers()
	rs.readLimitStarts()
	rs.noteLaterKinds()
	for id := range rs.AllIDs(record.KindFetched, tasks.ID{}) {
		rs.fetched[id] = true
	}
	rs.attempts = readOpen[record.Attempt](&rs, record.KindAttempt)
	rs.stops = readOpen[tasks.StopReason](&rs, record.KindCancel)

	if err := rs.restoreRuns(); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	rs.removeBackupMark()
	rs.restoreSetupLogs()
	rs.removeStrayExtremes()
	rs.removeOrphanedRemains(remains)
	rs.readTraces()

	if len(rs.unreadable) == 0 {
		rs.removeOrphans()
		rs.removeOrphanedCheckpoints()
	} else {
		rs.holdFilesOfAside()
	}

	m.retention.Sort()
	for _, b := range rs.over {
		b.openLocked()
		b.stopWaitingLocked()
	}

	m.retention.Review()
	rs.logRecovered()
	return nil
}

// removeOrphans removes records of tasks whose run is not in the journal. Such a task was cancelled
// before its run was written, and then the journal refused the run.
func (rs *restore) removeOrphans() {
	orphans := rs.orphanedPastOutputs()
	for id, orphan := range rs.ends {
		if orphan {
			orphans = record.AppendEndRemoval(orphans, id)
		}
	}
	orphans = rs.appendStaleAttempts(orphans)
	for id := range rs.fetched {
		orphans = append(orphans, journal.Record{Kind: record.KindFetched, ID: id})
	}
	for id := range rs.changes {
		orphans = append(orphans, journal.Record{Kind: record.KindChange, ID: id})
	}
	for part := range slices.Chunk(orphans, 1000) {
		rs.m.write(part...)
	}

	var blocks []retention.Block
	for _, b := range rs.blocks {
		if !b.found {
			blocks = append(blocks, b.Block)
		}
	}
	rs.m.retention.RemoveBlocks(blocks)
}

// appendStaleAttempts appends records that delete the stored attempts of tasks that won't continue,
// such as those of a cancelled batch.
func (rs *restore) appendStaleAttempts(orphans []journal.Record) []journal.Record {
	for id := range rs.attempts {
		block := rs.blockOf(id)
		hasOpenRun := rs.m.tasks[id] != nil || block != nil && rs.m.runs[block.run] != nil
		if !hasOpenRun {
			orphans = append(orphans, journal.Record{Kind: record.KindAttempt, ID: id}, journal.Record{Kind: record.KindCancel, ID: id})
		}
	}
	return orphans
}

// readOpen decodes all records of kind k, which must be a kind that only unfinished tasks have. It
// marks the blocks of those tasks as active.
func readOpen[T any](rs *restore, k journal.Kind) map[tasks.ID]T {
	all := map[tasks.ID]T{}
	for id, b := range rs.Records(k, tasks.ID{}) {
		var v T
		if err := record.Decode(b, &v); err != nil {
			rs.unreadable[id] = true // we can't tell whether the task is running
			continue
		}

		all[id] = v
		if block := rs.blockOf(id); block != nil {
			block.active = true
		}
	}
	return all
}

// restoreRuns restores all runs, unless the other records could not be read.
func (rs *restore) restoreRuns() error {
	for id, b := range rs.Records(record.KindRun, tasks.ID{}) {
		if rs.Err != nil {
			break
		}

		if err := rs.restoreRecord(id, b); isUnreadable(err) {
			rs.setAside(id, record.Outline(b), err)
		} else if err != nil {
			return fmt.Errorf("job %s: %w", id, err)
		}
	}
	return rs.Err
}

// restoreRecord decodes and restores a run. If the run is a retry round, it also adds it to its
// job.
func (rs *restore) restoreRecord(id tasks.ID, b []byte) error {
	var rec record.Run
	if err := record.Decode(b, &rec); err != nil {
		return err
	}
	if job := jobID(id, &rec.Options); rs.m.unread.runs[job] {
		return fmt.Errorf("it repeats job %s: %w", job, record.ErrFormat)
	}

	if err := rs.restoreRun(id, &rec, len(b)); err != nil {
		return err
	}
	delete(rs.changes, id)
	rs.m.retention.AddRound(id, rec.Options.Round, rs.m.isOpenLocked)
	return nil
}

// restoreRun restores a run from its record, which is size bytes long. An ended run is only added
// to the retention, and isn't kept in memory.
func (rs *restore) restoreRun(id tasks.ID, rec *record.Run, size int) error {
	m := rs.m
	open := 0
	for _, tr := range rec.Tasks {
		m.ids.Past(tr.ID)
		if rs.unreadable[tr.ID] {
			return record.ErrFormat
		}
		if !rs.ends[tr.ID] {
			open++
		}
	}

	m.ids.Past(id)
	m.keys.setLocked(rec.Options.Key, id)
	m.keys.noteRequestLocked(requestOf(&rec.Options), id)
	m.addNameLocked(id, &rec.Options)
	m.labels.add(id, labelOfRecord(id, rec), rec.Options.Round)
	m.consumers.addLocked(id, &rec.Options)
	m.noteCopyLocked(id, rec.Options.Start)

	if rec.Stored {
		return rs.restoreBatch(id, rec, size)
	}
	if open == 0 {
		return rs.restoreEnded(id, rec, size)
	}

	s, err := rec.Submission()
	if err != nil {
		return err
	}
	s.Options.Detached = true // the client that waited for the start is gone
	unique := tasks.ID{}
	if s.Target.N > 1 {
		unique = id
	}

	c, err := m.sched.Class(&s, unique)
	if err != nil {
		return err
	}
	m.sched.Enter(c) // keeps the class if all its tasks end here
	defer m.sched.Leave(c)

	r, _, err := rs.rebuild(id, rec, size)
	if err != nil {
		return err
	}

	r.Options = m.intake.latest.shareOptions(&s.Options)
	if rec.Pending {
		rec.Start = &record.Start{Pending: true}
	}
	r.noteRecipeLocked(&s.Task)
	r.setStartLocked(rec.Start, &s, rec.Spec)
	rs.restoreChange(r)

	r.openLocked()

	for i, t := range r.tasks {
		if t.phase == life.Ended {
			t.Class = c
			rs.restoreResult(t, &s.Task)
			r.resumePauseLocked(t.result)
			continue
		}

		if w := rec.Tasks[i].Worker; w != "" {
			t.Bound = &m.roster.restoredLocked(w, rec.Tasks[i].Name).Worker
		}
		r.enterLocked(life.Restoring, c, t, &s.Task, rec.Spec)
	}

	// The pacing counts all tasks, so don't continue any until all are in memory.
	for _, t := range r.tasks {
		if t.phase == life.Restoring {
			rs.restoreTask(t)
		}
	}

	m.store.addRun(r)
	r.beginLocked()
	return nil
}

// restoreResult keeps an ended task of an open run in memory, and holds its files. what is the task as it was submitted.
func (rs *restore) restoreResult(t *task, what *tasks.Task) {
	m, r := rs.m, t.run
	if !t.filesGone() {
		eachFile(storedOutputs(t.result), m.cfg.Contents.Hold)
	}

	// All tasks of the run have the same inputs.
	if t.mayRunAgain(t.result.State) && r.allocExtraLocked().inputs == nil {
		r.extra.inputs = contents(what)
		for _, c := range r.extra.inputs {
			m.cfg.Contents.Hold(c)
		}
	}

	m.tasks[t.ID] = t
	r.inMemory++
	m.store.keepEnded(t)
	if t.result.WorkerID != "" {
		m.sched.SetApart(&t.Task, t.result.WorkerID)
	}
}

// restoreTask continues a task that has not ended.
func (rs *restore) restoreTask(t *task) {
	t.Stop = rs.stops[t.ID]
	a, sent := rs.attempts[t.ID]
	if sent {
		rs.restoreAttempt(t, &a)
		rs.restorePastOutputs(t)
	} else if q := t.run.inquiryLocked(); q != nil {
		q.noteUnrecorded(t)
	}

	if left := a.Delay.Left(rs.m.cfg.Now()); left > 0 {
		t.allocExtra().delay = rs.m.newDelayLocked(left)
	}

	switch {
	case t.open != nil:
	case t.Stop != 0:
		t.cancel(t.Stop)
	case t.delayLeft() > 0:
		t.requeue()
	case sent && (a.Starts > 0 || !t.run.Options.Rejoinable): // otherwise it may only have been reserved
		t.resume(false)
	default:
		t.start()
	}
}

// rebuild creates a run from its record, which is size bytes long, and notes that its tasks aren't
// orphans. at is the time on Config.Clock when its last task ended.
func (rs *restore) rebuild(id tasks.ID, rec *record.Run, size int) (r *Run, at time.Duration, err error) {
	m := rs.m
	r, at, err = m.rebuildRun(id, rec, func(id tasks.ID) bool { return rs.ends[id] })
	if err != nil {
		return nil, 0, err
	}

	r.blocks += recordBlocks(size)
	m.cfg.Clock.Advance(at)

	for _, t := range r.tasks {
		state := t.state()
		if state.Final() {
			rs.ends[t.ID] = false
		}

		if rs.fetched[t.ID] {
			delete(rs.fetched, t.ID)
			t.allocExtra().filesFetched = true
		}
		if m.cfg.History.On() {
			rs.states[state] = append(rs.states[state], t.ID)
		}
	}
	return r, at, nil
}

// restoreEnded adds an ended run to the retention. It reads the results only if the journal has
// no totals of the run.
func (rs *restore) restoreEnded(id tasks.ID, rec *record.Run, size int) error {
	m := rs.m
	var e *retention.Item
	if !m.cfg.History.On() { // the history needs the state of each task
		e = rs.endedFromTotals(id, rec)
	}

	if e == nil {
		r, at, err := rs.rebuild(id, rec, size)
		if err != nil {
			return err
		}
		hasFailed := slices.ContainsFunc(r.tasks, func(t *task) bool { return t.state() != tasks.StateDone })
		if s, err := rec.Submission(); err == nil && (hasFailed || rec.Recipe) {
			r.allocExtraLocked().inputs = contents(&s.Task)
		}

		e = newRetainedItemLocked(r, at)
		if e.EndedAt == 0 { // old records have only wall clock times, which may be wrong
			e.EndedAt = max(1, m.cfg.Clock.Now())
			m.write(r.summaryLocked().record(e))
		}
	}

	if m.retention.Note(id).IsStripped {
		e.EachFile(func(c *tasks.Content) { e.Bytes -= c.Size })
		e.Files = nil
	}
	if m.retention.Note(id).LacksInputs {
		e.TakeInputs()
	}
	rs.restoreProjectJob(e, rec)

	e.EachFile(m.cfg.Contents.Hold)
	m.retention.RestoreRecipe(id, rec)
	rs.retain(e, &rec.Options)
	return nil
}

// retain hands an ended run to the retention.
func (rs *restore) retain(e *retention.Item, o *tasks.Options) {
	e.SetSchedule(o)
	if rs.fetched[e.ID] {
		delete(rs.fetched, e.ID)
		e.Unfetched = false
		if from, err := record.Read[time.Duration](rs.Reader, record.KindFetched, e.ID); err == nil { // old records have no time
			e.EndedAt = max(e.EndedAt, *from)
		}
	}

	rs.m.retention.Restore(e)
}

// endedFromTotals builds the retention item of an ended run from its stored totals. It returns nil
// if there are no usable totals.
func (rs *restore) endedFromTotals(id tasks.ID, rec *record.Run) *retention.Item {
	t, err := record.Read[record.Totals](rs.Reader, record.KindTotals, id)
	if err != nil || t.Clock == 0 {
		return nil
	}

	e := &retention.Item{ID: id, Durable: true, Tasks: make([]tasks.ID, len(rec.Tasks))}
	e.ApplyTotals(t)
	for i, tr := range rec.Tasks {
		e.Tasks[i] = tr.ID
	}

	for _, f := range t.Files {
		if int(f.Index) >= len(e.Tasks) {
			return nil
		}
		id := e.Tasks[f.Index]
		e.HadFiles = true
		if f.Input || !rs.fetched[id] {
			e.AddFile(id, f)
		}
	}

	for _, id := range e.Tasks {
		rs.ends[id] = false
		delete(rs.fetched, id)
	}
	return e
}

// restoreAttempt restores the attempt counters of t, its past attempts and the workers that it
// avoids. It also reopens the attempts that were open.
func (rs *restore) restoreAttempt(t *task, a *record.Attempt) {
	t.hasRecord = true
	t.attempt = a.N
	t.shown = a.N
	t.starts = a.Starts
	t.retries = a.Retries
	if len(a.Past) > 0 {
		t.allocExtra().past = a.Past
	}
	t.run.restoreSetupRetriesLocked(a)

	if len(a.Unable)+len(a.Failed) > 0 || a.Deaths > 0 {
		t.allocExtra().deaths = a.Deaths
		t.extra.failedAt = time.Now()
		for _, id := range a.Unable {
			t.Avoid(id, schedule.Unable)
		}
		for _, id := range a.Failed {
			t.Avoid(id, schedule.Failed)
		}
	}

	for _, open := range slices.Backward(a.AllOpen()) {
		t.reopen(open)
	}
	if a.Granted && t.open != nil {
		t.open.advance(schedule.Granted)
	}
}

// reopen restores an open attempt of t. The attempt must be newer than any that t already has.
func (t *task) reopen(open record.Open) {
	w := t.run.m.roster.restoredLocked(open.Worker, open.Name)
	w.boot = max(w.boot, open.Boot) // an earlier boot of the worker's agent can't have the attempt

	t.vacateSeat()
	t.run.m.sched.Take(&t.Task, &w.Worker)

	a := t.openAttempt(open.N)
	a.advance(schedule.Offered)
	a.sentAt = open.Sent
	a.restored = true
	a.unheard = true
	if open.Restarting {
		a.allocExtra().restarting = true
	}
	if open.StartCounted {
		a.setStarting(false)
	}

	t.shown = open.N
	if t.run.Options.Hedge {
		t.run.resumeHedgingLocked()
	}
}

// Resume starts to dial workers. Those with restored attempts or bound tasks have Config.Grace to
// answer, and are then treated like any other unreachable worker. It is called once, as soon as
// links can be opened.
func (m *Master) Resume() {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	if m.closed {
		return
	}

	m.Start()

	until := time.Now().Add(m.cfg.Grace)
	m.resumed = true
	m.resumedAt = time.Now()

	m.endQuarantineLocked()
	m.limitInquiriesLocked()
	for _, l := range m.early {
		if l.Err() == nil { // otherwise Down was called, or is about to be
			m.upLocked(l)
		}
	}
	m.early = nil
	m.roster.changed.ring()

	for _, w := range m.roster.workers {
		assigned, queued := w.Len()
		persistent := queued > 0 // no other worker can run bound tasks
		switch {
		case w.link != nil || w.dialling:
		case persistent || w.mayHaveAttempts() || w.isAsked():
			w.connect(0, until, func(err error) bool { return persistent || !refused(err) })
		case assigned > 0: // tasks were assigned since New
			w.dial()
		}
	}

	m.awaitClientsLocked()
	m.auditTimer = time.AfterFunc(auditInterval, m.audit)
}

// mayHaveAttempts reports whether w may have received any of its attempts.
func (w *worker) mayHaveAttempts() bool {
	for seat := range w.Tasks() {
		if seat.Step > schedule.Recording {
			return true
		}
	}
	return false
}
