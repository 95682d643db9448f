package calls

import (
	"context"
	"errors"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/project"
)

// taskOf returns the task of a call. It checks the task, because the agent ends a batch at the first invalid one.
func (s *session) taskOf(ctx context.Context, r *request) (*tasks.Task, error) {
	if s.project.err != nil {
		return nil, s.project.err
	}

	t, err := s.files.taskOf(ctx, r)
	if err != nil {
		return nil, err
	}

	if t.Project != nil && !s.project.lacksPath {
		project.RequirePath(t)
	}

	if s.options.resultsDir != "" {
		s.askForBytes(t, r)
		opaque.SetFunction(t, r.Function)

		if err := s.setOptions(ctx, t, r.Options); err != nil {
			return nil, err
		}
	}
	return t, t.Validate()
}

// setOptions applies a call's own options to t. It returns an error if they ask for resources or
// slots that no worker has.
func (s *session) setOptions(ctx context.Context, t *tasks.Task, own *opaque.Options) error {
	if own == nil {
		return nil
	}

	opaque.SetOptions(t, own)

	probe := s.newProbe()
	ofRun, err := probe.Options.Apply(tasks.DefaultOptions())
	if err != nil {
		return err
	}
	all, err := opaque.OptionsOf(t, &ofRun)
	if err != nil {
		return err
	}

	if all.Need == ofRun.Need && all.Slots == ofRun.Slots { // checked when the session began
		return nil
	}

	spec := api.OptionsSpecOf(*all)
	probe.Options.Need = spec.Need
	probe.Options.Slots = spec.Slots
	return s.findWorker(ctx, demand{all.Need, all.Slots}, probe)
}

// demand is the -need and -slots of a call that overrides those flags.
type demand struct {
	need  string
	slots int
}

// search is the cached result of looking for a worker that meets a demand. A failure is cached for
// countEvery. A success is cached forever, so that later calls wait if the worker goes away.
type search struct {
	at  time.Time
	err error
}

func (s *session) findWorker(ctx context.Context, d demand, probe api.SubmitRequest) error {
	if last, ok := s.searches[d]; ok && (last.err == nil || time.Since(last.at) < countEvery) {
		return last.err
	}

	_, err := s.matchingSlots(ctx, probe)
	if errors.Is(err, tasks.ErrNoMatch) {
		err = newFailure(reasonNoWorker, "%v", err)
	}

	s.searches[d] = search{time.Now(), err}
	return err
}
