package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// countEvery is how often the available slots are counted while calls are open.
const countEvery = 2 * time.Second

// errNamedAbsent means that some workers match, but none that -on lists.
var errNamedAbsent = fmt.Errorf("%w among the named ones", tasks.ErrNoMatch)

// newProbe returns the request for a dry run that selects the workers of the calls.
func (s *session) newProbe() api.SubmitRequest {
	t := *s.files.common
	t.Inputs = nil // later requests may replace Inputs and Tree
	t.Tree = nil

	probe := api.SubmitRequest{Task: api.TaskSpec(t), Target: s.options.Target}
	probe.Target.On = nil // a dry run would wait for each named worker, and a batch needs only one
	if t.Project != nil {
		probe.Target.N = 1 // without N, a query means one task on every matching worker
	}
	probe.Options = s.options.followedOptions()
	return probe
}

// matchingSlots waits until a worker matches, and returns the total slots of all matching workers.
func (s *session) matchingSlots(ctx context.Context, probe api.SubmitRequest) (slots int, _ error) {
	dry, err := s.client.DryRun(ctx, probe)
	if err != nil {
		return 0, err
	}
	if dry.Error != nil {
		return 0, dry.Error
	}

	names := s.options.Target.On
	matches := map[string]bool{}
	for _, w := range dry.Workers {
		if s.mayUse(w) && !s.project.unable[w.ID] {
			matches[w.ID] = true
		}
	}
	if len(matches) == 0 && len(names) > 0 {
		return 0, fmt.Errorf("%w: %s; hint: list the hosts with: scagent members", errNamedAbsent, strings.Join(names, ", "))
	}

	members, err := s.client.Members(ctx)
	for _, m := range members {
		if matches[m.ID] {
			slots += m.Slots
		}
	}
	return slots, err
}

// mayUse reports whether a dry run accepted w, and -on allows it.
func (s *session) mayUse(w api.DryRunWorker) bool {
	names := s.options.Target.On
	isNamed := func(name string) bool { return name == w.ID || tasks.NameMatches(name, w.Name) }
	return w.Takes && (len(names) == 0 || slices.ContainsFunc(names, isNamed))
}

// watchSlots tells the caller when the number of matching slots changes, until ctx ends. If no
// worker is left, it explains why the calls are waiting, and applies -give-up.
func (s *session) watchSlots(ctx context.Context, probe api.SubmitRequest, known int) {
	probe.Wait = time.Nanosecond
	lastHope := time.Now()
	hasExplained := false // the user has been told that no worker is left

	for wake.Wait(ctx, time.After(countEvery)) {
		if !s.ledger.hasOpenCalls() {
			lastHope = time.Now()
			continue
		}

		slots, err := s.matchingSlots(ctx, probe)
		if slots > 0 && slots != known {
			known = slots
			s.ledger.setSlots(slots)
			s.out.put(&reply{Slots: slots})
		}

		if !errors.Is(err, tasks.ErrNoMatch) {
			lastHope = time.Now()
			hasExplained = false
			continue
		}

		if !hasExplained && known > 0 { // the agent explains the wait for a first worker
			hasExplained = true
			s.out.notice(fmt.Sprintf("calls are waiting for a worker to return: %v", err))
		}
		if s.options.givesUpAfter(time.Since(lastHope)) {
			s.abortUnlessRunning(ctx, err)
		}
	}
}

// abortUnlessRunning aborts the session with cause, unless a call is still running. Such a call
// will end anyway: a draining worker completes it, and the agent gives up on a silent worker.
func (s *session) abortUnlessRunning(ctx context.Context, cause error) {
	run, err := s.client.Run(ctx, s.batch.Run)
	if err == nil && run.Running == 0 {
		s.abort(failureOf(cause, api.CodeNoMatch))
	}
}
