package master

import (
	"context"
	"errors"

	"github.com/scagent/scagent/tasks"
)

// DuplicateError is the error of a submission whose key belongs to an earlier run. It wraps tasks.ErrDuplicate.
type DuplicateError struct{ Run *Run }

func (e *DuplicateError) Error() string { return tasks.ErrDuplicate.Error() + ": " + e.Run.id.String() }
func (e *DuplicateError) Unwrap() error { return tasks.ErrDuplicate }

// keys has the keys of runs, see tasks.Options.Key. Master.mu guards it.
type keys struct {
	runs     map[string]tasks.ID // the newest run of each key
	ofRun    map[tasks.ID]string
	claimed  map[string]bool // by a submission
	released bell            // a claim has ended
}

// set makes a run that of a key, which may be empty.
func (k *keys) set(key string, run tasks.ID) {
	if key != "" {
		delete(k.ofRun, k.runs[key])
		k.runs[key], k.ofRun[run] = run, key
	}
}

// forget frees the key of a run that was removed.
func (k *keys) forget(run tasks.ID) {
	if key, ok := k.ofRun[run]; ok {
		delete(k.ofRun, run)
		delete(k.runs, key)
	}
}

// withKey calls submit unless the key belongs to a run that has not ended, or has ended with success. Submissions with
// one key take turns.
func (m *Master) withKey(ctx context.Context, key string, submit func() (*Run, error)) (*Run, error) {
	if key == "" {
		return submit()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.keys.claimed[key] {
		if err := m.waitLocked(ctx, &m.keys.released, forever); err != nil {
			return nil, err
		}
	}
	m.keys.claimed[key] = true
	defer m.keys.released.ring()
	defer delete(m.keys.claimed, key)
	earlier := m.keys.runs[key]
	m.mu.Unlock()
	r, err := m.Run(earlier)
	if err == nil {
		if s := r.summarize(); s.Open() || s.Done == s.Tasks() {
			err = &DuplicateError{r}
		}
	}
	if err == nil || errors.Is(err, tasks.ErrUnknown) {
		r, err = submit()
	}
	m.mu.Lock()
	if err == nil {
		m.keys.set(key, r.id)
	}
	return r, err
}
