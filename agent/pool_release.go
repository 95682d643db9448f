package agent

import (
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/store/release"
)

// A member that is too old stays in the member list, so that its user can find it. It gets no
// tasks, its own tasks are refused, and it can't become a keeper.

// tooOldReminder is how often the log names a member that is too old.
const tooOldReminder = time.Hour

// checkRelease returns an error if m is too old for this pool. A member whose document hasn't
// arrived yet passes, because its release is unknown.
func checkRelease(m *membership.Member) error {
	if !m.DocumentKnown {
		return nil
	}

	name := m.Name
	if m.Traits.Has(membership.Replicated) {
		name = "the keepers' leader"
	}
	return release.Check(name, release.Number(m.Document.Release))
}

// checkReleaseOf is checkRelease for a node's id.
func (a *Agent) checkReleaseOf(node string) error {
	m, _ := a.pool.Member(node) // an unknown node has no document
	return checkRelease(&m)
}

func (a *Agent) warnIfTooOld(m *membership.Member) {
	err := checkRelease(m)
	if err == nil {
		return
	}

	if _, warned := a.tooOld.Get(m.ID, tooOldReminder); !warned {
		a.tooOld.Put(m.ID, struct{}{})
		a.logger.Warn("agent: " + err.Error())
	}
}
