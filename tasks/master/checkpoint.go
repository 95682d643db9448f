package master

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// A checkpoint belongs to a task's position in its job, so that a retry can continue from it. It is
// removed when the task at that position succeeds, or together with the job. Runs that aren't in
// the journal can't be retried, so their checkpoints are removed when the task ends.
// checkpoint_transfer.go downloads the saved states, called copies, from the workers.
//
// The progress of a copy is the running time of its attempt, plus the progress of the copy from
// which that attempt started. A new copy only replaces the best one if it has at least as much
// progress. For example, attempt 2 starts from a copy with 60 minutes and saves 10 minutes later,
// so its copy has 70. If attempt 1 was only cut off, and returns with a copy of 75 minutes, that
// copy wins.
//
// The replaced copy is kept too, in case the best one is damaged. For copies of at least 128 KiB,
// the worker only sends the blobs that these two copies lack. Other keepers and the next worker
// receive a copy in the same way as inputs.
//
// The next attempt starts once the last copy has been downloaded. A late copy is accepted as long
// as its task hasn't succeeded and the job is kept, but it doesn't restart a running attempt.

// checkpoints indexes the checkpoints of all tasks. Master.mu guards it.
type checkpoints struct {
	cfg       *Config
	store     *store
	retention *retention.Store

	byTask map[tasks.ID]*checkpoint     // by the id of every task that has used the checkpoint
	byJob  map[tasks.ID]*jobCheckpoints // by the id of the job's first run

	resumable resumables
	unplaced  int // counts down from 0, to give positions to tasks that aren't in the journal
}

func newCheckpoints(cfg *Config, s *store, r *retention.Store) checkpoints {
	return checkpoints{
		cfg:       cfg,
		store:     s,
		retention: r,
		byTask:    map[tasks.ID]*checkpoint{},
		byJob:     map[tasks.ID]*jobCheckpoints{},
		resumable: resumables{},
	}
}

// jobCheckpoints groups the checkpoints of one job.
type jobCheckpoints struct {
	byPosition map[int]*checkpoint
	bytes      int64           // total size of all copies
	item       *retention.Item // the first run's item, which is charged for bytes; nil until that run ends
}

// checkpoint is the saved state of a task, which the task's retries share. Master.mu guards it.
type checkpoint struct {
	record.Checkpoint
	durable   bool
	problem   string                           // why the latest state wasn't saved, see tasks.SavedCheckpoint
	transfers map[wire.Key]*checkpointTransfer // downloads in progress, by attempt
	lostBlobs []string                         // hashes of results that are gone, but that a worker may assume to be here
}

// of returns the checkpoint of t, creating an empty one if necessary.
func (cs *checkpoints) of(t *task) *checkpoint {
	if c := cs.byTask[t.ID]; c != nil {
		return c
	}

	c := &checkpoint{durable: t.run.durable}
	c.Tasks = []tasks.ID{t.ID}
	c.Job = cs.retention.RunsOf(t.run.id)[0]

	switch {
	case !c.durable:
		cs.unplaced--
		c.Position = cs.unplaced
	case c.Job == t.run.id:
		c.Position = t.numberInRun()
	default:
		c.Position = t.positionInJob()
	}

	what, _ := wire.DecodeTask(t.Spec) // can't fail, since it was decoded before
	c.Resumable = resumableOf(t, &what)
	if t.reuse() != nil {
		c.Key = t.wholeReuseKey().String()
		c.Resumable = &record.Resumable{Input: c.Key}
	}
	if what.Origin != nil {
		c.Place = cmp.Or(what.Origin.Places[outputs.CheckpointPlace], what.Origin.Places[""])
	}

	cs.add(c)
	return c
}

// numberInRun returns how many tasks were added to the run of t before t. The run must be durable.
func (t *task) numberInRun() (n int) {

	for _, block := range t.run.set.spans(t.run) {
		if inBlock, found := block.Position(t.ID); found {
			return n + inBlock
		}
		n += block.Len
	}
	return n
}

// positionInJob returns the position in the whole job of t, which belongs to a retry round. A task
// that repeats another has the same position as that task. New tasks come after all others.
func (t *task) positionInJob() int {
	n, round := t.numberInRun(), t.run.Options.Round
	if n < len(round.Positions) {
		return int(round.Positions[n])
	}
	return max(n, round.FirstNew+n-len(round.Positions))
}

// add indexes c and charges its size to its job. The caller must already hold the blobs of its
// copies.
func (cs *checkpoints) add(c *checkpoint) {
	job := cs.byJob[c.Job]
	if job == nil {
		job = &jobCheckpoints{byPosition: map[int]*checkpoint{}, item: cs.retention.FindEnded(c.Job)}
		cs.byJob[c.Job] = job
	}

	job.byPosition[c.Position] = c
	cs.resumable.add(c)
	for _, id := range c.Tasks {
		cs.byTask[id] = c
	}
	cs.charge(job, c.bytes())
}

// bytes returns the size of the copies.
func (c *checkpoint) bytes() (n int64) {
	sizes := map[string]int64{} // copies may share blobs, which count only once
	for _, saved := range c.Copies {
		saved.EachBlob(func(blob *tasks.Content) { sizes[blob.Blob] = blob.Size })
	}

	for _, size := range sizes {
		n += size
	}
	return n
}

// charge adds n to the size of a job's checkpoints.
func (cs *checkpoints) charge(job *jobCheckpoints, n int64) {
	job.bytes += n
	if e := job.item; e != nil {
		cs.retention.Charge(e, n)
	}
}

// retain charges the size of a job's checkpoints to e, the retention item of its first run. It is
// called when that run is handed to the retention.
func (cs *checkpoints) retain(e *retention.Item) {
	if job := cs.byJob[e.ID]; job != nil && job.item == nil {
		n := job.bytes
		job.bytes = 0
		job.item = e
		cs.charge(job, n)
	}
}

// awaitFetch reports whether the ended run r must be kept for its checkpoints, as it would be for
// undownloaded files. That applies if r is detached, and its job has copies or still expects some.
func (cs *checkpoints) awaitFetch(r *Run) bool {
	job := cs.byJob[r.id]
	if round := r.Options.Round; round != nil {
		job = cs.byJob[round.Job]
	}
	return r.isDetachedLocked() && job != nil && (job.bytes > 0 || job.expectsLateCopies())
}

func (job *jobCheckpoints) expectsLateCopies() bool {
	for _, c := range job.byPosition {
		if len(c.LateWorkers) > 0 {
			return true
		}
	}
	return false
}

// inherit gives a retried task the checkpoint of the task that it repeats. It is called when t is
// loaded into memory.
func (cs *checkpoints) inherit(t *task) {
	round := t.run.Options.Round
	if round == nil || !t.run.durable || cs.byJob[round.Job] == nil {
		return
	}

	c := cs.byJob[round.Job].byPosition[t.positionInJob()]
	if c == nil || cs.byTask[t.ID] == c {
		return
	}

	if c.Resumable != nil { // the retry may have another command
		c.Resumable.Digest = t.resumeDigest()
	}

	c.Tasks = append(c.Tasks, t.ID)
	c.Savers = nil
	cs.byTask[t.ID] = c
	cs.write(c, func(error) {})
}

// write stores c in the journal if it is durable, and then calls done. done may be called with or
// without Master.mu held.
func (cs *checkpoints) write(c *checkpoint, done func(error)) {
	if !c.durable {
		done(nil)
		return
	}
	cs.cfg.Journal.Write(done, journal.Record{Kind: record.KindCheckpoint, ID: c.Tasks[0], Value: record.Encode(&c.Checkpoint)})
}

// taskEnded removes the checkpoint of t unless a retry could use it. It cancels the downloads of
// copies, except from workers in LateWorkers.
func (cs *checkpoints) taskEnded(t *task) {
	c := cs.byTask[t.ID]
	if c == nil {
		return
	}

	for key, transfer := range c.transfers {
		if !slices.Contains(c.LateWorkers, transfer.worker.Node) {
			transfer.cancel()
			delete(c.transfers, key)
		}
	}

	// Lost results can only be recreated by starting from the beginning.
	hasFinished := t.state() == tasks.StateDone || t.result.Cause.Is(tasks.CauseResultsLost)
	if hasFinished || !c.durable {
		cs.remove(c)
	}
}

// removeJob removes all checkpoints of a job. first is the id of the job's first run.
func (cs *checkpoints) removeJob(first tasks.ID) {
	if job := cs.byJob[first]; job != nil {
		for _, c := range job.byPosition {
			cs.remove(c)
		}
	}
}

func (cs *checkpoints) remove(c *checkpoint) {
	for _, transfer := range c.transfers {
		transfer.cancel()
	}
	c.transfers = nil

	job := cs.byJob[c.Job]
	cs.charge(job, -c.bytes())
	cs.resumable.remove(c)
	delete(job.byPosition, c.Position)
	if len(job.byPosition) == 0 {
		delete(cs.byJob, c.Job)
	}

	for _, id := range c.Tasks {
		delete(cs.byTask, id)
	}
	for _, saved := range c.Copies {
		saved.EachBlob(cs.cfg.Contents.Discard)
	}

	if c.durable { // if this write fails, the next start removes the record
		cs.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindCheckpoint, ID: c.Tasks[0]})
	}
}

// readCheckpoints restores the checkpoints from the journal. It must be called before the runs are
// restored.
func (rs *restore) readCheckpoints() {
	m := rs.m
	for id, value := range rs.Records(record.KindCheckpoint, tasks.ID{}) {
		c := &checkpoint{durable: true}
		if err := record.Decode(value, &c.Checkpoint); err != nil || len(c.Tasks) == 0 {
			m.cfg.log().Warn("tasks: a checkpoint cannot be read, so its task starts without it", "task", id, "err", err)
			rs.keepUnread(value)
			continue
		}

		for _, saved := range c.Copies {
			saved.EachBlob(m.cfg.Contents.Hold)
		}
		m.checkpoints.add(c)
	}
}

// removeOrphanedCheckpoints removes the checkpoints whose job is not in the journal.
func (rs *restore) removeOrphanedCheckpoints() {
	m := rs.m
	for first, job := range m.checkpoints.byJob {
		if job.item == nil && !m.isOpenLocked(first) {
			m.checkpoints.removeJob(first)
		}
	}
}

// usable returns the copies that the store still has, the best one first.
func (cs *checkpoints) usable(c *checkpoint) []record.CheckpointCopy {
	isGone := func(saved record.CheckpointCopy) bool { return cs.cfg.Contents.Gone(*saved.Content()) }
	return slices.DeleteFunc(slices.Clone(c.Copies), isGone)
}

// isFreeAttempt reports whether an attempt of t does not count against Options.Attempts, because it has saved a new
// checkpoint. An at-most-once task never starts twice.
func (t *task) isFreeAttempt(attempt uint32) bool {
	c := t.run.m.checkpoints.byTask[t.ID]
	return c != nil && !t.run.Options.AtMostOnce() && slices.Contains(c.Savers, attempt)
}

// describe returns the task's checkpoint in the form used by tasks.Result, or nil if there is
// nothing to report.
func (cs *checkpoints) describe(task tasks.ID) *tasks.SavedCheckpoint {
	c := cs.byTask[task]
	if c == nil {
		return nil
	}

	saved := &tasks.SavedCheckpoint{Place: c.Place, Problem: c.problem}
	if copies := cs.usable(c); len(copies) > 0 {
		saved.CheckpointCopy = copies[0].Plain()
		saved.SavedAt = copies[0].SavedAt.Time()
		saved.Attempt = copies[0].Attempt
		saved.Worker = copies[0].Worker
	}

	if saved.Blob == "" && saved.Problem == "" { // the first copy is still being downloaded
		return nil
	}
	return saved
}

// addCheckpoint returns r with the checkpoint of its task. The caller does not hold the lock.
func (m *Master) addCheckpoint(r tasks.Result) tasks.Result {
	m.mu.Lock()
	defer m.mu.Unlock()

	r.Checkpoint = m.checkpoints.describe(r.ID)
	return r
}

// Checkpointed returns the tasks that have a saved checkpoint or had a problem saving one. They are
// sorted by index, and presented as in Job.Present.
//
// If id is the id of one of r's tasks, only that task is considered. If it is the id of r, all
// tasks of r are, or all tasks of the job if r is its first run.
func (r *Run) Checkpointed(id tasks.ID) (list []tasks.Result, err error) {
	j, err := r.wholeJob()
	if err != nil {
		return nil, err
	}
	only, _ := j.Newest(id)

	for _, first := range r.m.tasksWithCheckpoints(j.view.ID()) {
		newest, _ := j.Newest(first)
		if id != r.id && newest != only {
			continue
		}

		res, err := r.m.Task(newest)
		isOfOtherRound := id == r.id && id != j.view.ID() && res.Run != id
		if err != nil || isOfOtherRound { // an error means that the task is being removed
			continue
		}

		r.m.mu.Lock()
		res.Checkpoint = r.m.checkpoints.describe(first) // the newest task may not have been loaded from disk yet
		r.m.mu.Unlock()

		if res.Checkpoint != nil {
			j.Present(&res)
			list = append(list, *archive.Trim(&res))
		}
	}

	slices.SortFunc(list, func(a, b tasks.Result) int { return cmp.Compare(a.Index, b.Index) })
	return list, nil
}

// tasksWithCheckpoints returns, for each checkpoint of a job, the first task that used it. first is
// the id of the job's first run.
func (m *Master) tasksWithCheckpoints(first tasks.ID) (ids []tasks.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if job := m.checkpoints.byJob[first]; job != nil {
		for _, c := range job.byPosition {
			ids = append(ids, c.Tasks[0])
		}
	}
	return ids
}
