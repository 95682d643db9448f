package replicas

import (
	"cmp"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// maxAhead is how far in the future a time in a Record may be. A host with a clock that is further
// off would otherwise win against every later change.
const maxAhead = 24 * time.Hour

// Record is what the replicas of a program know about one schedule. Any two versions of it can be
// merged, in any order, so replicas agree once they have exchanged them.
type Record struct {
	// These three identify the schedule.
	Key      string `json:"key"`
	Function string `json:"function"`
	Host     string `json:"host,omitempty"` // set if the target is one named host

	// Definition is the name of the schedule's job, which ends with a digest of all its settings.
	Definition string `json:"definition"`
	// Submission is a master.Schedule.Encoded. It is empty if the schedule needs files.
	Submission []byte `json:"submission,omitempty"`

	// Since is when the definition took effect, and Times are the times that it got then.
	Since time.Time    `json:"since"`
	Times master.Times `json:"times"`

	// Last is when any replica last started a run.
	Last time.Time `json:"last,omitzero"`

	// These are the times of the latest change of each kind. Of two opposite changes, the later wins.
	Defined   time.Time `json:"defined"`
	Cancelled time.Time `json:"cancelled,omitzero"`
	Held      time.Time `json:"held,omitzero"`
	Released  time.Time `json:"released,omitzero"`
}

// IsActive reports whether the schedule has not been cancelled.
func (r *Record) IsActive() bool { return r.Defined.After(r.Cancelled) }

// IsHeld reports whether the schedule is paused. A new definition ends a hold.
func (r *Record) IsHeld() bool { return r.Held.After(r.Released) && r.Held.After(r.Since) }

// Done returns the time up to which no run is due. It is zero before a first run at tasks.Start.At.
func (r *Record) Done(now time.Time) time.Time {
	done := r.Times.Done(latest(r.Last, r.Released))
	if isFarAhead(done, now) { // the origin comes from a wrong clock
		return latest(r.Since, r.Last)
	}
	return done
}

// Cancel cancels the schedule. at is the local time.
func (r *Record) Cancel(at time.Time) { r.Cancelled = r.stamp(at) }

// Line returns the tasks.Task.Line of the schedule's calls.
func (r *Record) Line() string { return (&tasks.Task{Kind: tasks.Function, Name: r.Function}).Line() }

func (r *Record) isSameSchedule(other *Record) bool {
	return r.Key == other.Key && r.Function == other.Function && r.Host == other.Host
}

func (r *Record) lastChange() time.Time { return latest(r.Defined, r.Cancelled, r.Held, r.Released) }

// stamp returns the time for a change that is made at a local time. It is after all changes that r
// includes, even if those were made by a host whose clock is ahead.
func (r *Record) stamp(at time.Time) time.Time {
	return latest(at, r.lastChange().Add(time.Millisecond)).UTC()
}

// dropFuture removes the times that are too far ahead of now from another replica's record.
func (r *Record) dropFuture(now time.Time) {
	for _, t := range []*time.Time{&r.Last, &r.Cancelled, &r.Held, &r.Released} {
		if isFarAhead(*t, now) {
			*t = time.Time{}
		}
	}
}

// followClock moves such times in this replica's own record back, so that the latest change is
// dated now. The host's clock is wrong or has been, and the changes keep their order.
func (r *Record) followClock(now time.Time) {
	excess := r.lastChange().Sub(now)
	for _, t := range []*time.Time{&r.Since, &r.Defined, &r.Cancelled, &r.Held, &r.Released} {
		if isFarAhead(*t, now) {
			*t = t.Add(-excess)
		}
	}
	r.dropFuture(now)
}

func isFarAhead(t, now time.Time) bool { return t.Sub(now) > maxAhead }

// merge returns the combination of two versions of one schedule.
func merge(a, b Record) Record {
	if cmp.Or(a.Defined.Compare(b.Defined), cmp.Compare(a.Definition, b.Definition)) < 0 {
		a, b = b, a
	}

	a.Last = latest(a.Last, b.Last)
	a.Cancelled = latest(a.Cancelled, b.Cancelled)
	a.Held = latest(a.Held, b.Held)
	a.Released = latest(a.Released, b.Released)
	if a.Definition != b.Definition {
		return a
	}

	// A replica that starts while it is cut off defines the schedule again. That changes nothing,
	// unless the schedule was cancelled in between.
	if b.goesBefore(&a) {
		a.Since = b.Since
		a.Times = b.Times
	}
	if len(a.Submission) == 0 {
		a.Submission = b.Submission
	}
	return a
}

// goesBefore reports whether merged should take r's times. Both have the same definition, and
// merged already includes r's cancellation.
func (r *Record) goesBefore(merged *Record) bool {
	isCurrent := r.Since.After(merged.Cancelled)
	if isCurrent != merged.Since.After(merged.Cancelled) {
		return isCurrent
	}

	return cmp.Or(
		r.Since.Compare(merged.Since),
		r.Times.Origin.Compare(merged.Times.Origin),
		cmp.Compare(r.Times.Zone, merged.Times.Zone),
	) < 0
}

// differsFrom reports whether other replicas need to hear that r has replaced old. They learn of
// Last from the replica that starts the run.
func (r *Record) differsFrom(old *Record) bool {
	times := func(r *Record) []time.Time { return []time.Time{r.Since, r.Defined, r.Cancelled, r.Held, r.Released} }
	return r.Definition != old.Definition || !slices.EqualFunc(times(r), times(old), time.Time.Equal)
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
