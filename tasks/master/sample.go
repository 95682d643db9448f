package master

import (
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
	Need      string         // of the newest round
}

// Sample returns up to n of the newest results, in the form that lists have. Of a job that is no batch, it returns all.
func (j *Job) Sample(n int) Sample {
	if !j.First().FromInputs() {
		n = j.view.Size()
	}

	s := Sample{IsPartial: !j.OneTask() && j.view.Size() > n, Need: j.runs[len(j.runs)-1].Options.Need}
	for r := range j.view.Spread(n) {
		s.Spread = append(s.Spread, *archive.Trim(&r))
	}

	if s.IsPartial {
		s.Extremes = j.extremes()
	}
	return s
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
