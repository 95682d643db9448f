package jobs

import (
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// describeLimits fills in the fields of s that warn the user when a newly accepted job's limits may
// not work as expected. It makes no requests and doesn't walk the backlog.
func (svc *Service) describeLimits(s *api.Submitted, o *tasks.Options) {
	if o.Limits == "" || s.Duplicate {
		return
	}

	if run, err := svc.backend.Run(s.Run); err == nil { // otherwise it was already removed
		s.BacklogLimit = run.BacklogLimit()
	}

	wasForwarded := o.From != ""
	s.LimitsPerHost = !wasForwarded && svc.cfg.Owners().hasOtherSubmitters()
}

// hasOtherSubmitters reports whether another member can accept jobs with limits. The copies of one
// program share their counts, and the command refuses -limit with a temporary agent. o may be nil.
func (o *Owners) hasOtherSubmitters() bool {
	if o == nil || o.Present == nil {
		return false
	}

	siblings := o.siblings()
	for m := range o.Present() {
		canSubmit := m.Has(membership.RoleMaster) && !m.Traits.Has(membership.Transient)
		if canSubmit && !m.Self && !slices.Contains(siblings, m.ID) {
			return true
		}
	}
	return false
}
