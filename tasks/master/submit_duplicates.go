package master

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// DuplicateError is the error of a submission whose key belongs to an earlier job. Run is the newest run of that job.
// The error wraps tasks.ErrDuplicate.
type DuplicateError struct{ Run *Run }

func (e *DuplicateError) Error() string { return tasks.ErrDuplicate.Error() + ": " + e.Run.id.String() }
func (e *DuplicateError) Unwrap() error { return tasks.ErrDuplicate }

// keys rejects duplicate submissions, see tasks.Options.Key.
type keys struct {
	m *Master // constant

	// guarded by Master.mu
	runs     map[string]tasks.ID // the newest run of each key
	ofRun    map[tasks.ID]string
	requests map[string]acceptedRequest
	claimed  map[claim]bool
	released bell // rings when a claim is released
}

// claim identifies something that only one submission may use at a time: a key, a request, or a job
// that is being retried.
type claim struct {
	key, request string
	job          tasks.ID
}

// setLocked records run as the newest run with key. It does nothing if key is empty.
func (k *keys) setLocked(key string, run tasks.ID) {
	if key != "" {
		delete(k.ofRun, k.runs[key])
		k.runs[key] = run
		k.ofRun[run] = key
	}
}

// forgetLocked frees the key of a run that was removed.
func (k *keys) forgetLocked(run tasks.ID) {
	if key, ok := k.ofRun[run]; ok {
		delete(k.ofRun, run)
		delete(k.runs, key)
	}
}

// submit calls the function submit, unless the key in o belongs to another job that is unfinished
// or has succeeded. It also rejects a retry if the job has been retried again in the meantime.
// Submissions with the same key are serialised, and so are retries of the same job.
func (k *keys) submit(ctx context.Context, o *tasks.Options, submit func() (*Run, error)) (*Run, error) {
	if o.Round != nil {
		release, err := k.claim(ctx, claim{job: o.Round.Job})
		if err != nil {
			return nil, err
		}
		defer release()

		if err := k.checkRound(o.Round); err != nil {
			return nil, err
		}
	}

	if request := requestOf(o); request != "" {
		return k.submitOnce(ctx, request, func() (*Run, error) { return k.submitWithKey(ctx, o, submit) })
	}
	return k.submitWithKey(ctx, o, submit)
}

func (k *keys) submitWithKey(ctx context.Context, o *tasks.Options, submit func() (*Run, error)) (*Run, error) {
	if o.Key == "" {
		return submit()
	}

	release, err := k.claim(ctx, claim{key: o.Key})
	if err != nil {
		return nil, err
	}
	defer release()

	holder, err := k.holder(o)
	if err != nil {
		return nil, err
	}
	if holder != nil {
		return holder, &DuplicateError{holder}
	}

	r, err := submit()
	if err == nil {
		k.m.mu.Lock()
		k.setLocked(o.Key, r.id)
		k.m.mu.Unlock()
	}
	return r, err
}

// claim waits until no other submission has claimed c, and then claims it until release is called.
func (k *keys) claim(ctx context.Context, c claim) (release func(), err error) {
	m := k.m
	m.mu.Lock()
	defer m.mu.Unlock()

	for k.claimed[c] {
		if err := m.waitLocked(ctx, &k.released); err != nil {
			return nil, err
		}
	}
	k.claimed[c] = true

	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(k.claimed, c)
		k.released.ring()
	}, nil
}

// holder returns the newest run of the job that prevents a submission from using o.Key, or nil if
// the key is free.
func (k *keys) holder(o *tasks.Options) (*Run, error) {
	m := k.m
	m.mu.Lock()
	newest := k.runs[o.Key]
	forgotten := m.standInLocked(newest)
	m.mu.Unlock()

	if forgotten != nil {
		return forgotten, nil
	}

	r, err := m.Run(newest)
	if err != nil {
		return nil, ignoreUnknown(err)
	}
	j, err := r.wholeJob()
	if err != nil {
		return nil, ignoreUnknown(err)
	}
	if o.Round != nil && o.Round.Job == j.First().id {
		return nil, nil
	}

	s, err := j.Summary()
	if err != nil || !s.Open() && !s.Succeeded() {
		return nil, err
	}
	return r, nil
}

// HoldsKey reports whether key is in use by a job, so that other submissions can't use it.
func (m *Master) HoldsKey(key string) bool {
	holder, _ := m.keys.holder(&tasks.Options{Key: key}) // a submission reports the error
	return holder != nil
}

// KeysWithPrefix returns the newest run for each key that starts with prefix.
func (m *Master) KeysWithPrefix(prefix string) map[string]tasks.ID {
	m.mu.Lock()
	defer m.mu.Unlock()

	runs := map[string]tasks.ID{}
	for key, run := range m.keys.runs {
		if strings.HasPrefix(key, prefix) {
			runs[key] = run
		}
	}
	return runs
}

// ignoreUnknown returns nil for the error about a run that was removed, and any other error as it is.
func ignoreUnknown(err error) error {
	if errors.Is(err, tasks.ErrUnknown) {
		return nil
	}
	return err
}

// checkRound returns an error if another retry of the job was accepted since this one was prepared.
func (k *keys) checkRound(round *tasks.Round) error {
	m := k.m
	m.mu.Lock()
	defer m.mu.Unlock()

	if len(m.retention.RunsOf(round.Job)) == round.Number {
		return nil
	}
	return fmt.Errorf("%w: %s was retried or removed in the meantime; hint: check it with: scagent status %[2]s", ErrNothingToRepeat, round.Job)
}
