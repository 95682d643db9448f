package master

import (
	"cmp"
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Sample is a selection of a job's results, from which its running times and memory use are
// estimated. Its cost doesn't grow with the size of the job.
type Sample struct {
	Spread    []tasks.Result // results spread across the whole job
	IsPartial bool           // Spread doesn't include all tasks
	Extremes  []tasks.Result // if IsPartial, the slowest and largest tasks of the job; may contain duplicates
	IsTail    bool           // the job isn't stored, so Spread only contains its last tasks
}

// Sample returns the newest results of up to n of the job's tasks, trimmed as in lists. If the job
// isn't a batch, it includes all tasks.
func (j *Job) Sample(n int) Sample {
	if j.view.Size() == 0 {
		return j.First().sampleFromMemory()
	}
	if !j.First().FromInputs() {
		n = j.view.Size()
	}

	s := Sample{IsPartial: !j.OneTask() && j.view.Size() > n}
	for r := range j.view.Spread(n) {
		s.Spread = append(s.Spread, *archive.Trim(&r))
	}

	if s.IsPartial {
		s.Extremes = j.extremes()
	}
	return s
}

// sampleFromMemory samples a batch that isn't stored, such as a stream. Config.MaxKept limits the
// size of the sample.
func (r *Run) sampleFromMemory() (s Sample) {
	for result := range r.eachInMemory() {
		s.Spread = append(s.Spread, *archive.Trim(&result))
	}

	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	s.IsTail = len(s.Spread) < int(r.count)
	return s
}

// NeedOf returns the resources that a task requested in its latest round.
func (j *Job) NeedOf(task tasks.ID) string {
	for r := range j.view.At(task).Each() {
		if run, _, err := j.First().m.runOf(cmp.Or(r.Retry, r.ID)); err == nil {
			return run.Options.Need
		}
	}
	return j.First().Options.Need
}

func (j *Job) extremes() (list []tasks.Result) {
	for _, run := range j.runs {
		for _, ranked := range run.extremes() {
			if r, err := run.m.Task(ranked.Task); err == nil && j.Present(&r) {
				list = append(list, *archive.Trim(&r))
			}
		}
	}
	return list
}

// extremes returns the slowest and largest tasks of a batch. Old stored batches have
// none.
func (r *Run) extremes() (all []record.Ranked) {
	r.m.mu.Lock()
	if b := r.batch; b != nil && b.stored != nil {
		all = b.stored.extremes.All()
	}
	r.m.mu.Unlock()

	if len(all) > 0 {
		return all
	}
	return readExtremes(r.m.cfg.Journal, r.id).All()
}

// readExtremes reads the record of a run's slowest and largest tasks. It treats a damaged record as
// missing, because no result depends on it.
func readExtremes(from journal.Reader, run tasks.ID) *record.Extremes {
	x, err := record.Read[record.Extremes](from, record.KindExtremes, run)
	if err != nil {
		return &record.Extremes{}
	}
	return x
}

// removeStrayExtremes removes the records of extremes whose runs are gone.
func (rs *restore) removeStrayExtremes() {
	for _, id := range slices.Collect(rs.AllIDs(record.KindExtremes, tasks.ID{})) {
		if _, err := rs.Reader.Get(record.KindRun, id); errors.Is(err, journal.ErrNone) {
			rs.m.write(journal.Record{Kind: record.KindExtremes, ID: id})
		}
	}
}
