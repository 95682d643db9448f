package master

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// ErrRepeated is wrapped together with a DuplicateError when this master has already accepted the
// same request, see tasks.Options.Request.
var ErrRepeated = errors.New("the request was repeated")

// A sender repeats its request as soon as the keepers have elected a new leader.
const (
	requestAge        = time.Hour   // how long a request is remembered
	removedRequestAge = time.Minute // applies instead if its job was removed, so that job limits also bound this memory
)

type acceptedRequest struct {
	run tasks.ID
	at  schedule.Stamp
}

// requestOf returns the request id with which a job was submitted. It returns "" for retries and
// scheduled runs, which only inherit the id.
func requestOf(o *tasks.Options) string {
	if o.Round != nil || isOfSchedule(o) {
		return ""
	}
	return o.Request
}

// submitOnce calls submit, unless a run was already accepted for the same request. In that case it
// returns that run with ErrRepeated.
func (k *keys) submitOnce(ctx context.Context, request string, submit func() (*Run, error)) (*Run, error) {
	m := k.m
	release, err := k.claim(ctx, claim{request: request})
	if err != nil {
		return nil, err
	}
	defer release()

	m.mu.Lock()
	earlier, isRepeated := k.requests[request]
	m.mu.Unlock()

	if isRepeated {
		r, err := m.Run(earlier.run)
		if err != nil {
			return nil, err
		}
		return r, fmt.Errorf("%w: %w", ErrRepeated, &DuplicateError{r})
	}

	r, err := submit()
	if err == nil {
		m.mu.Lock()
		k.noteRequestLocked(request, r.id)
		m.mu.Unlock()
	}
	return r, err
}

func (k *keys) noteRequestLocked(request string, run tasks.ID) {
	if request == "" {
		return
	}

	if k.requests == nil {
		k.requests = map[string]acceptedRequest{}
	}
	k.requests[request] = acceptedRequest{run, schedule.StampOf(time.Now())}
}

func (k *keys) forgetOldRequestsLocked() {
	oldest := schedule.StampOf(time.Now().Add(-requestAge))
	oldestRemoved := schedule.StampOf(time.Now().Add(-removedRequestAge))

	maps.DeleteFunc(k.requests, func(_ string, r acceptedRequest) bool {
		isRemoved := k.m.retention.Item(r.run) == nil && k.m.store.run(r.run) == nil
		return r.at < oldest || isRemoved && r.at < oldestRemoved
	})

	if len(k.requests) == 0 { // Go maps don't shrink
		k.requests = nil
	}
}
