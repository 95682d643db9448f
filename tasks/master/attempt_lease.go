package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// An at-most-once attempt may get a long lease, which lets its worker keep running it while
// disconnected. The master doesn't declare the attempt lost until that lease has expired.

// single describes the at-most-once task t for the decisions of package patience.
func (t *task) single() patience.Single {
	o := t.run.Options
	s := patience.Single{Detached: t.run.isDetachedLocked() && !o.Ephemeral, GiveUp: o.GiveUp, Grace: cmp.Or(o.Grace, usualGrace)}

	if !s.Detached && !t.run.isCall {
		what, err := wire.DecodeTask(t.Spec)
		s.Terminal = err == nil && what.Terminal != nil
	}
	return s
}

// offeredLease returns the long lease to include in the next offer of t, or 0 if the usual lease
// applies.
func (t *task) offeredLease() time.Duration {
	if !t.run.Options.AtMostOnce() || t.run.m.cfg.FixedLease {
		return 0
	}
	return t.single().LongLease()
}

// hasLongLease reports whether a may run with a long lease.
func (a *attempt) hasLongLease() bool {
	isGranted := a.t.run.Options.AtMostOnce() && a.seat.Step >= schedule.Granted

	switch {
	case !isGranted:
		return false
	case a.restored: // the journal doesn't store the lease, and the previous master may have had other settings
		return a.t.single().LongLease() > 0
	}
	return a.leased
}

// stoppedIn returns how much longer the silence must last before the worker has certainly stopped
// a, which has a long lease. An outage of the master itself counts too, because the worker can't
// tell the difference.
func (a *attempt) stoppedIn() time.Duration {
	since := cmp.Or(a.worker().silentSince, time.Now())
	return a.t.single().StoppedAfter() - time.Since(since)
}
