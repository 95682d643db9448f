package master

import (
	"cmp"

	"github.com/scagent/scagent/tasks/master/internal/life"
)

// The results of cancelled tasks name the user who has cancelled them first.

// noteCancellerLocked is called before a user, who may be unknown, cancels r.
func (r *Run) noteCancellerLocked(by string) {
	if by == "" || r.hasEndedLocked() {
		return
	}

	e := r.allocExtraLocked()
	if r.phase != life.RunHalting { // otherwise the master was first
		e.cancelledBy = cmp.Or(e.cancelledBy, by)
	}
}

// noteCanceller is called before a user, who may be unknown, cancels t alone.
func (t *task) noteCanceller(by string) {
	if by != "" && !t.state().Final() && t.cancelledBy() == "" {
		t.allocExtra().cancelledBy = by
	}
}

// cancelledBy returns the user who has cancelled t or its run, or "".
func (t *task) cancelledBy() string {
	switch {
	case t.extra != nil && t.extra.cancelledBy != "":
		return t.extra.cancelledBy
	case t.run.extra != nil:
		return t.run.extra.cancelledBy
	}
	return ""
}
