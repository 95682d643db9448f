package master

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// A checkpoint belongs to a position of a job, so that a retry continues from it. It is removed when the task at that
// position succeeds, or with the job. Outside the journal there are no retries, and it is removed when its task ends.
// checkpoint_transfer.go gets the copies from the workers.

// checkpoints has the checkpoints of all tasks. Master.mu guards it.
type checkpoints struct {
	cfg       *Config
	store     *store
	retention *retention.Store

	byTask map[tasks.ID]*checkpoint     // by each of record.Checkpoint.Tasks
	byJob  map[tasks.ID]*jobCheckpoints // by the first run

	resumable resumables
	unplaced  int // the last position, below zero, of a task outside the journal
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

// jobCheckpoints has the checkpoints of a job.
type jobCheckpoints struct {
	byPosition map[int]*checkpoint
	bytes      int64           // of all copies
	item       *retention.Item // of the first run, whose size includes bytes; nil until that run has ended
}

// checkpoint is the checkpoint of a task, and of the tasks that repeat it. Master.mu guards it.
type checkpoint struct {
	record.Checkpoint
	durable   bool
	problem   string                           // see tasks.SavedCheckpoint
	transfers map[wire.Key]*checkpointTransfer // by their attempt
}

// of returns the checkpoint of t, and makes an empty one if there is none.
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

	what, _ := wire.DecodeTask(t.Spec) // it was decoded before
	c.Resumable = resumableOf(t, &what)
	if t.reuse() != nil {
		c.Key = t.wholeReuseKey().String()
		c.Resumable = &record.Resumable{Input: c.Key}
	}
	if what.Origin != nil {
		c.Place = cmp.Or(what.Origin.Places[tasks.CheckpointPlace], what.Origin.Places[""])
	}

	cs.add(c)
	return c
}

// numberInRun returns how many tasks were submitted to the run of t, which is durable, before t.
func (t *task) numberInRun() (n int) {

	for _, block := range t.run.set.spans(t.run) {
		if inBlock, found := block.Position(t.ID); found {
			return n + inBlock
		}
		n += block.Len
	}
	return n
}

// positionInJob returns the position of t, which belongs to a round. A task that repeats none follows the others.
func (t *task) positionInJob() int {
	n, round := t.numberInRun(), t.run.Options.Round
	if n < len(round.Positions) {
		return int(round.Positions[n])
	}
	return max(n, round.FirstNew+n-len(round.Positions))
}

// add adds a checkpoint whose copies are held.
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
	sizes := map[string]int64{} // they share layers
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

// retain adds the checkpoints of a job to the size of its first run, which the retention has just received.
func (cs *checkpoints) retain(e *retention.Item) {
	if job := cs.byJob[e.ID]; job != nil && job.item == nil {
		n := job.bytes
		job.bytes = 0
		job.item = e
		cs.charge(job, n)
	}
}

// awaitFetch reports whether r, which has ended, is detached and has or expects checkpoints. They are kept like its files.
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

// inherit gives t, which enters the memory, the checkpoint of the task that it repeats.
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

// write stores c in the journal, if it belongs there, and then calls done with or without the lock.
func (cs *checkpoints) write(c *checkpoint, done func(error)) {
	if !c.durable {
		done(nil)
		return
	}
	cs.cfg.Journal.Write(done, journal.Record{Kind: record.KindCheckpoint, ID: c.Tasks[0], Value: record.Encode(&c.Checkpoint)})
}

// taskEnded removes the checkpoint of t unless a retry can use it. Only the transfers from late workers go on.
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

	// Only an attempt from the beginning makes lost results again.
	hasFinished := t.state() == tasks.StateDone || t.result.Cause.Is(tasks.CauseResultsLost)
	if hasFinished || !c.durable {
		cs.remove(c)
	}
}

// removeJob removes the checkpoints of a job, by its first run.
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

	if c.durable { // after an error the next start removes it
		cs.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindCheckpoint, ID: c.Tasks[0]})
	}
}

// readCheckpoints restores the checkpoints, before the runs.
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

// describe returns the checkpoint of a task as results have it, or nil.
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

	if saved.Blob == "" && saved.Problem == "" { // the first copy is on its way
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

// Checkpointed returns the tasks that have a saved checkpoint or a problem with it, as their job shows them, in the order of
// their indexes. id is that of r, which stands for its whole job if it is the first run, or that of one of its tasks.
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
		if err != nil || isOfOtherRound { // after an error it is being removed
			continue
		}

		r.m.mu.Lock()
		res.Checkpoint = r.m.checkpoints.describe(first) // the newest task may wait on disk
		r.m.mu.Unlock()

		if res.Checkpoint != nil {
			j.Present(&res)
			list = append(list, *archive.Trim(&res))
		}
	}

	slices.SortFunc(list, func(a, b tasks.Result) int { return cmp.Compare(a.Index, b.Index) })
	return list, nil
}

// tasksWithCheckpoints returns the first task of each checkpoint of a job.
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
