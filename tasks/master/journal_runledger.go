package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/journal"
)

// ledger records a run and the results of its tasks in the journal, and hands the run to the
// retention when it ends. Master.mu guards it.
type ledger interface {
	// saveRun rewrites the record of a run that has already been accepted.
	saveRun(*Run)

	// recordEnd stores the result of t. It calls task.publishEnd, at once or when the record is on disk.
	recordEnd(t *task, r *tasks.Result)

	// flush writes any buffered records.
	flush()

	// wantsExtras reports whether optional records should be written, such as the output of past
	// attempts.
	wantsExtras() bool

	// keepFiles keeps the output files of an ended task, and the inputs that a retry would need.
	// releaseFiles releases the output files.
	keepFiles(*task)
	releaseFiles(*task, retention.Fate)

	// retain hands an ended run to the retention.
	retain(*Run)
}

// noLedger is the ledger of a run that isn't stored in the journal. Each task with output files
// becomes a separate retention item.
type noLedger struct{}

func (noLedger) saveRun(*Run)                       {}
func (noLedger) recordEnd(t *task, r *tasks.Result) { t.publishEnd(r) }
func (noLedger) flush()                             {}
func (noLedger) wantsExtras() bool                  { return false }
func (noLedger) releaseFiles(t *task, fate retention.Fate) {
	t.run.m.retention.ReleaseFiles(t.ID, t.ID, fate)
}
func (noLedger) retain(*Run) {}

func (noLedger) keepFiles(t *task) {
	r := t.run
	if r.Options.Ephemeral || !hasFiles(&t.result.Outcome) {
		return
	}

	e := &retention.Item{ID: t.ID, Tasks: []tasks.ID{t.ID}, EndedAt: r.m.cfg.Clock.Now()}
	e.HasFailed = t.state() != tasks.StateDone
	e.AddOutputs(t.ID, storedOutputs(t.result))
	r.m.retention.Add(e, r.delivery.hasClient(r))
}

// singleRecords is the ledger of a durable run that isn't a batch. The run's record lists its
// tasks, and each result record is self-contained.
type singleRecords struct{}

func (singleRecords) flush()            {}
func (singleRecords) wantsExtras() bool { return true }

// saveRun is only called for runs that were pending, which keep their submission in r.extra.start.
func (singleRecords) saveRun(r *Run) {
	st := r.extra.start
	r.m.write(journal.Record{Kind: record.KindRun, ID: r.id, Value: r.encodeSubmissionLocked(&st.sub, st.spec)})
}

func (singleRecords) recordEnd(t *task, r *tasks.Result) {
	value := record.EncodeEnd(r, t.run.m.clockTime())
	t.run.blocks += recordBlocks(len(value))
	t.publishAfter(r, record.ForEnd(r, value, true))
}

func (singleRecords) keepFiles(t *task) {
	if e := t.run.extra; e != nil && e.inputs != nil { // all tasks of the run have the same inputs
		return
	}
	if inputs := t.takeInputsForRetry(); len(inputs) > 0 {
		t.run.allocExtraLocked().inputs = inputs
	}
}

func (singleRecords) releaseFiles(t *task, fate retention.Fate) {
	m := t.run.m

	switch {
	case t.run.hasEndedLocked():
		m.retention.ReleaseFiles(t.run.id, t.ID, fate)
	case !t.filesGone() && hasFiles(&t.result.Outcome): // the retention does not have the run yet
		var made retention.Item
		made.AddOutputs(t.ID, storedOutputs(t.result))
		m.retention.Dispose(t.run.id, t.ID, made.Files[t.ID], fate)

		t.allocExtra().filesFetched = true
		m.retention.RecordFetched(t.ID, 0)
	}
}

func (singleRecords) retain(r *Run) {
	m := r.m
	e := newRetainedItemLocked(r, m.clockTime())

	if r.count > 1 || int64(r.blocks)*blockBytes > maxEndsBytes { // store totals, so that lists needn't read many results or a large one
		m.write(r.summaryLocked().record(e)) // if this write fails, lists read the results instead
	}

	e.Project = r.endedProjectJobLocked()
	if r.extra != nil {
		e.Trees = r.extra.trees
	}
	m.retention.Add(e, len(r.followers) > 0)
	if e.Project != nil {
		m.retention.ProjectJobEnded(e)
	}
}

// encodeSubmissionLocked returns the record.Run of r, which was submitted as s.
func (r *Run) encodeSubmissionLocked(s *tasks.Submission, spec []byte) []byte {
	rec := record.Run{
		Start:    r.startRecordLocked(),
		Recipe:   r.isRecipeLocked(),
		Spec:     spec,
		Target:   s.Target,
		Options:  s.Options,
		Needs:    s.Needs,
		QueuedAt: r.tasks[0].queuedAt,
		Tasks:    make([]record.Task, len(r.tasks)),
	}
	rec.Options.Limits = r.limitsTextLocked()

	for i, t := range r.tasks {
		rec.Tasks[i].ID = t.ID
		if t.bound() != nil {
			rec.Tasks[i].Worker, rec.Tasks[i].Name = t.bound().ID, t.bound().Info.Name
		}
	}
	return rec.Encode()
}

// newRetainedItemLocked returns the retention item for r. at is the time on Config.Clock when its
// last task ended.
func newRetainedItemLocked(r *Run, at time.Duration) *retention.Item {
	e := &retention.Item{
		ID:      r.id,
		Durable: true,
		Tasks:   make([]tasks.ID, 0, len(r.tasks)),
		EndedAt: at,
		Bytes:   int64(r.blocks) * blockBytes,
	}
	e.SetSchedule(r.Options)
	e.Unfetched = r.m.checkpoints.awaitFetch(r)
	if r.extra != nil {
		e.AddInputs(r.tasks[0].ID, r.extra.inputs...)
	}

	for _, t := range r.tasks {
		e.Tasks = append(e.Tasks, t.ID)
		e.HasFailed = e.HasFailed || t.state() != tasks.StateDone
		e.HasOutput = e.HasOutput || r.isDetachedLocked() && hasOutput(t.result)
		e.Unfetched = e.Unfetched || r.isDetachedLocked() && project.HasResults(t.result.Outputs) && !t.filesGone()
		if t.filesGone() {
			e.HadFiles = true
		} else {
			e.AddOutputs(t.ID, storedOutputs(t.result))
		}
	}
	return e
}

// publishAfter writes the records for the result of t, and shows the result to clients once they
// are on disk.
func (t *task) publishAfter(r *tasks.Result, records []journal.Record) {
	t.move(destination{phase: life.Ending})
	t.writeThen(t.shown, history.TheEnd, func() { t.publishEnd(r) }, records...)
}

// takeInputsForRetry returns the inputs of an ended task if it may be rerun, and otherwise nil. The
// caller takes over the task's holds on them.
func (t *task) takeInputsForRetry() (inputs []*tasks.Content) {
	if t.extra != nil && t.mayRunAgain(t.result.State) {
		inputs = t.extra.contents
		t.extra.contents = nil
	}
	return inputs
}

// clockTime returns the time of Config.Clock for a record. It is never 0, which marks records without a time.
func (m *Master) clockTime() time.Duration { return max(1, m.cfg.Clock.Now()) }
