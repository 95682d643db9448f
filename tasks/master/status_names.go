package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/master/internal/names"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// maxNamed is the maximum number of jobs that Named returns.
const maxNamed = 100

// NamedJob is a job that a name could refer to.
type NamedJob struct {
	Run     tasks.ID
	Listed  tasks.ID // the id that lists show: the job's only task, or else Run
	IsOpen  bool
	Dir     string         // where it was submitted; may be empty
	Removal *tasks.Removal // nil unless the job has been removed
}

// Named returns the owner's jobs that have the given name: the newest one, all open ones, and the
// newest one from each other directory. An empty name selects the newest of all jobs. A schedule is
// returned in place of its runs.
func (m *Master) Named(name string, owner ownership.Identity) []NamedJob {
	found := m.findNamed(name, owner)
	for i, job := range found {
		if r, err := m.Run(job.Run); err == nil { // otherwise the next request about it fails
			found[i].Listed = r.listedID()
		}
	}
	return found
}

func (m *Master) findNamed(name string, owner ownership.Identity) (found []NamedJob) {
	m.mu.Lock()
	defer m.mu.Unlock()

	dirs := map[string]bool{"": true}
	for i, j := range m.names.Find(name, func(s names.Submitter) bool { return owner.Owns(s.Owner, s.From) }) {
		job := NamedJob{Run: j.Run, Listed: j.Run, Dir: j.Dir, IsOpen: m.hasOpenRunLocked(j.Run)}
		if j.Trace != nil {
			job.Removal = &j.Trace.Removal
		}

		matters := i == 0 || job.IsOpen || !dirs[j.Dir]
		if matters && len(found) < maxNamed {
			found = append(found, job)
			dirs[j.Dir] = true
		}
	}
	return found
}

// hasOpenRunLocked reports whether the job of a run has not ended.
func (m *Master) hasOpenRunLocked(run tasks.ID) bool {
	return slices.ContainsFunc(m.retention.RunsOf(run), m.isOpenLocked)
}

// listedID returns the id that lists show for r.
func (r *Run) listedID() tasks.ID {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	return r.listedIDLocked()
}

func (r *Run) listedIDLocked() tasks.ID {
	if len(r.tasks) == 1 && !r.several {
		return r.tasks[0].ID
	}
	return r.id
}

// addNameLocked adds a new or restored run to the index of job names. It skips ephemeral runs,
// retries and scheduled runs.
func (m *Master) addNameLocked(run tasks.ID, o *tasks.Options) {
	if o.Ephemeral || o.Round != nil || isOfSchedule(o) {
		return
	}

	job := names.Job{Run: run, Name: o.Name, Submitter: names.Submitter{Owner: o.Owner, From: o.From}}
	if o.Name != "" {
		job.Dir = uploaded.ParseSources(o.Sources)["."]
	}
	m.names.Add(job)
}

func (m *Master) writeTrace(run tasks.ID, t *record.Trace) {
	m.write(journal.Record{Kind: record.KindTrace, ID: run, Value: record.Encode(t)})
}

func (m *Master) pruneTracesLocked() {
	for _, run := range m.names.Prune(m.cfg.Clock.Now()) {
		m.keys.forgetLocked(run)
		m.write(journal.Record{Kind: record.KindTrace, ID: run})
	}
}

// readTraces restores the traces that removed jobs leave behind. Call it after the runs are
// restored.
func (rs *restore) readTraces() {
	m := rs.m
	for run, value := range rs.Records(record.KindTrace, tasks.ID{}) {
		m.ids.Past(run)

		t := &record.Trace{}
		if err := record.Decode(value, t); err != nil || m.retention.Item(run) != nil { // the job still exists if a crash interrupted its removal
			continue
		}

		m.names.AddTrace(run, t)
		if m.keys.runs[t.Key].Compare(run) < 0 {
			m.keys.setLocked(t.Key, run)
		}
	}
}
