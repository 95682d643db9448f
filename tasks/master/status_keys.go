package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// KeyedJob describes the job that holds a key. If the job was removed, only ID is set.
type KeyedJob struct {
	ID        tasks.ID
	Line      string
	IsWaiting bool       // it is a schedule, or a single job that waits for its start
	Kind      tasks.Kind // set only if IsWaiting

	// Only schedules have the fields below.
	Schedule      string // the schedule's name
	Program       string // see tasks.Start
	IsHeld        bool
	LastRun       time.Time
	LastRunIsOpen bool
}

// JobWithKey returns the job that keeps other submissions from using key.
func (m *Master) JobWithKey(key string) (job KeyedJob, isHeld bool) {
	r, _ := m.keys.holder(&tasks.Options{Key: key}) // a submission reports the error
	if r == nil {
		return job, false
	}

	job.ID = r.id
	if first, err := r.FirstRun(); err == nil {
		job.ID = first.id
	}

	s := r.summarize()
	job.Line = s.Line
	if s.Open() && s.StartedAt.IsZero() && s.Tasks() == 1 {
		job.IsWaiting = true
		job.Kind = r.Tasks()[0].Kind
	}
	if r.Every() == "" {
		return job, true
	}

	job.Schedule = s.Name
	job.IsHeld = m.settingsOf(r.id).Held
	job.Program = r.Options.Start.Program
	if id, _ := r.LastRun(); !id.IsZero() {
		job.LastRun = id.Time()
		if last, err := m.Run(id); err == nil {
			s := last.summarize()
			job.LastRunIsOpen = s.Open()
		}
	}
	return job, true
}

// OpenKeys returns the keys of the jobs that haven't ended.
func (m *Master) OpenKeys() (keys []string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for key, id := range m.keys.runs {
		if r := m.store.run(id); r != nil && !r.hasEndedLocked() {
			keys = append(keys, key)
		}
	}
	return keys
}

// QueryOf returns the Target.Where of a stored run, or "" if it is unknown.
func (m *Master) QueryOf(run tasks.ID) string {
	rec, err := m.archive.Submission(run)
	if err != nil {
		return ""
	}
	return rec.Target.Where
}
