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

// Sample has the results from which the times and the memory of a job are told. Its cost does not grow with the job.
type Sample struct {
	Spread    []tasks.Result // from all parts of the job
	IsPartial bool           // Spread lacks some tasks
	Extremes  []tasks.Result // with IsPartial: the slowest and the largest of all; they may repeat
	IsTail    bool           // the job is not stored, and Spread has only its last tasks
}

// Sample returns up to n of the newest results, in the form that lists have. Of a job that is no batch, it returns all.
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

// sampleFromMemory is for a batch that is not stored, such as a stream. Config.MaxKept bounds it.
func (r *Run) sampleFromMemory() (s Sample) {
	for result := range r.eachInMemory() {
		s.Spread = append(s.Spread, *archive.Trim(&result))
	}

	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	s.IsTail = len(s.Spread) < int(r.count)
	return s
}

// NeedOf returns the resources that a task of the job has asked for in its newest round.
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

// extremes returns none for a batch of an older release.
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

// readExtremes treats a damaged record as a missing one, because no result depends on it.
func readExtremes(from journal.Reader, run tasks.ID) *record.Extremes {
	x, err := record.Read[record.Extremes](from, record.KindExtremes, run)
	if err != nil {
		return &record.Extremes{}
	}
	return x
}

// removeStrayExtremes removes those whose run an older release has removed.
func (rs *restore) removeStrayExtremes() {
	for _, id := range slices.Collect(rs.AllIDs(record.KindExtremes, tasks.ID{})) {
		if _, err := rs.Reader.Get(record.KindRun, id); errors.Is(err, journal.ErrNone) {
			rs.m.write(journal.Record{Kind: record.KindExtremes, ID: id})
		}
	}
}
