package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// The attempt of an at-most-once task may get a long lease, for which its worker runs it without a link. The master
// calls it lost only after that.

// single describes t, which runs at most once, to package patience.
func (t *task) single() patience.Single {
	o := t.run.Options
	s := patience.Single{Detached: t.run.isDetachedLocked() && !o.Ephemeral, GiveUp: o.GiveUp, Grace: cmp.Or(o.Grace, usualGrace)}

	if !s.Detached && !t.run.isCall {
		what, err := wire.DecodeTask(t.Spec)
		s.Terminal = err == nil && what.Terminal != nil
	}
	return s
}

// offeredLease returns the long lease for the next offer of t, or 0.
func (t *task) offeredLease() time.Duration {
	cfg := &t.run.m.cfg
	if !t.run.Options.AtMostOnce() || cfg.FixedLease {
		return 0
	}

	// An older keeper may lead next, and would call the attempt lost while it runs.
	if cfg.CheckNeed(release.LongLeases.Need()) != nil {
		return 0
	}
	return t.single().LongLease()
}

// hasLongLease reports whether a may run with a long lease.
func (a *attempt) hasLongLease() bool {
	w := a.worker()
	isGranted := a.t.run.Options.AtMostOnce() && a.seat.Step >= schedule.Granted
	isOlderWorker := w.Info.Known && !w.Release().Has(release.LongLeases)

	switch {
	case !isGranted, isOlderWorker:
		return false
	case a.restored: // the journal has no terms, and the earlier master may have had other settings
		return a.t.single().LongLease() > 0
	}
	return a.leased
}

// stoppedIn returns how much more silence it takes until the worker has stopped a, which has a long lease. An outage
// of the master counts too, because it makes no difference to the worker.
func (a *attempt) stoppedIn() time.Duration {
	since := cmp.Or(a.worker().silentSince, time.Now())
	return a.t.single().StoppedAfter() - time.Since(since)
}
