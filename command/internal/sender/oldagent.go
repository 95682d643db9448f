package sender

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// ownKeyPrefix is the prefix of the task metadata keys that scagent itself sets, for example in
// tasks.Task.SetSent.
const ownKeyPrefix = "scagent-"

// FitToAgent removes the origin and metadata that this command adds to a task, if the agent is too
// old to support them. The task then runs as if the agent's own release had submitted it.
// FitToAgent reports whether the local destinations of the results were lost.
func (s *Sender) FitToAgent(t *tasks.Task) (placesLost bool) {
	if t.Origin == nil && len(t.Metadata) == 0 {
		return false
	}

	number, err := s.agentRelease() // if the agent doesn't answer, the submission will report it
	if err != nil || number.Has(release.Origins) {
		return false
	}

	// Keep the user's own metadata, and an origin that selects the worker, so that the agent
	// rejects the task instead of ignoring them.
	if !hasUserMetadata(t) {
		t.Metadata = nil
	}
	if t.Origin == nil || t.Origin.On != "" {
		return false
	}

	placesLost = len(t.Origin.Places) > 0
	t.Origin = nil
	return placesLost
}

// hasUserMetadata reports whether t has metadata from the file of -task.
func hasUserMetadata(t *tasks.Task) bool {
	for key := range t.Metadata {
		if !strings.HasPrefix(key, ownKeyPrefix) {
			return true
		}
	}
	return false
}

// checkAgentHas returns an error if the agent lacks a feature.
func (s *Sender) checkAgentHas(f *release.Feature) error {
	number, err := s.agentRelease()
	if err != nil {
		return err
	}

	if !number.Has(f) {
		return cmdutil.OldAgentError{What: f.Name}
	}
	return nil
}

// CheckPatterns rejects a target with patterns if the agent would take them for names. Such an agent would run tasks on
// the workers that -except excludes.
func (s *Sender) CheckPatterns(target *tasks.Target) error {
	if !slices.ContainsFunc(slices.Concat(target.On, target.Except), tasks.IsNamePattern) {
		return nil
	}
	return s.checkAgentHas(release.NamePatterns)
}

// CheckDays rejects a schedule whose day fields the agent would read by the rules of release 3.
func (s *Sender) CheckDays(options *api.OptionsSpec) error {
	if !calendar.DaysChangedSinceRelease3(options.Every) {
		return nil
	}
	return s.checkAgentHas(release.CronDays)
}
