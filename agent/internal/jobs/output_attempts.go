package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/wire"
)

// attemptQuery returns the query that selects an attempt, or an empty one for 0.
func attemptQuery(n uint32) url.Values {
	if n == 0 {
		return url.Values{}
	}
	return url.Values{api.AttemptParameter: {strconv.FormatUint(uint64(n), 10)}}
}

// errNoAttempt is the error for a task or run without attempt n.
func errNoAttempt(id tasks.ID, n uint32) error {
	return &api.Error{
		Code:    api.CodeUnknownAttempt,
		Message: fmt.Sprintf("%s has no attempt %d; hint: list a task's attempts with: scagent status %s", id.Short(), n, id.Short()),
		Status:  http.StatusNotFound,
	}
}

// attemptOutput returns one stream of one attempt of a task.
func (svc *Service) attemptOutput(task tasks.ID, n uint32, from wire.Stream) (*Output, error) {

	events, err := svc.backend.AttemptOutput(task, n)
	if errors.Is(err, master.ErrNoAttempt) {
		return nil, errNoAttempt(task, n)
	}
	if err != nil {
		return nil, svc.unknown(task, err)
	}
	return outputOfEvents(events, from), nil
}

// followAttempt returns the events of one attempt of a task, or of each task of a run that has had this attempt.
func (svc *Service) followAttempt(ref Ref, n uint32) (*Events, error) {

	first, err := svc.submitted(ref.ID)
	if err != nil {
		return nil, svc.unknown(ref.ID, err)
	}
	results, err := svc.resultsOf(ref)
	if err != nil {
		return nil, svc.unknown(ref.ID, err)
	}

	// Load the first task that has this attempt now, so that we can return an error if there is
	// none.
	a := &attemptEvents{backend: svc.backend, attempt: n}
	a.nextTask, a.stop = iter.Pull(results)
	a.load()

	switch {
	case a.err == io.EOF && first.Schedule: // a schedule has no attempts; the client will ask for its last run
	case a.err == io.EOF:
		return nil, errNoAttempt(ref.ID, n)
	case a.err != nil:
		a.Close()
		return nil, svc.unknown(ref.ID, a.err)
	}
	return &Events{Submitted: first, source: a}, nil
}

// attemptEvents yields the events of the same attempt number for several tasks. It loads one task's
// events at a time.
type attemptEvents struct {
	backend  Backend
	attempt  uint32
	nextTask func() (tasks.Result, bool)
	stop     func()

	loaded []master.Event
	err    error // io.EOF after the last task
}

// load reads the events of the next task that has had the attempt.
func (a *attemptEvents) load() {
	for res, ok := a.nextTask(); ok; res, ok = a.nextTask() {
		a.loaded, a.err = eventsOfAttempt(a.backend, &res, a.attempt)
		if !errors.Is(a.err, master.ErrNoAttempt) {
			return
		}
	}
	a.err = io.EOF
}

func (a *attemptEvents) Next(context.Context) (api.StreamEvent, error) {
	for len(a.loaded) == 0 {
		if a.err != nil {
			return api.StreamEvent{}, a.err
		}
		a.load()
	}

	ev := &a.loaded[0]
	a.loaded = a.loaded[1:]
	return streamEvent(ev), nil
}

func (a *attemptEvents) Close() { a.stop() }

// resultsOf returns the task with an id, or the tasks of the run or job with that id.
func (svc *Service) resultsOf(ref Ref) (iter.Seq[tasks.Result], error) {
	job, err := svc.retriedJob(ref)
	if err != nil {
		return nil, err
	}
	if job != nil {
		return job.Each(), nil
	}

	if run, err := svc.backend.Run(ref.ID); err == nil {
		return run.Each(), nil
	}

	res, err := svc.backend.Task(ref.ID)
	return slices.Values([]tasks.Result{res}), err
}

// eventsOfAttempt returns the output events of attempt n of a task. If that attempt produced the
// task's final result, a result event follows.
func eventsOfAttempt(backend Backend, res *tasks.Result, n uint32) ([]master.Event, error) {
	events, err := backend.AttemptOutput(cmp.Or(res.Retry, res.ID), n)
	if err != nil {
		return nil, err
	}

	if res.State.Final() && res.Attempt == n {
		events = append(events, master.Event{Type: master.EventResult, Worker: res.Worker, WorkerID: res.WorkerID, Attempt: n, Result: res})
	}

	// Report a retried task under its original id and index in the job.
	for i := range events {
		events[i].Task = res.ID
		events[i].Retry = res.Retry
		events[i].Index = res.Index
	}
	return events, nil
}
