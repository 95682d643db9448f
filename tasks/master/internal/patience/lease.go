package patience

import "time"

const (
	// maxLease covers an outage of a minute, and a restart of the master or the time in which the nodes find each other.
	maxLease = 2 * time.Minute
	// noticeTime is how long after the start of a silence a worker may still have its link. Behind a relay that is
	// ten usual leases.
	noticeTime = 35 * time.Second
)

// Single is a task that runs at most once. No further attempt can replace the one on a silent worker, so an early
// loss gains nothing, unless a client waits for the answer.
type Single struct {
	Detached bool
	Terminal bool
	GiveUp   time.Duration // 0: the user has set no limit
	Grace    time.Duration // how long the attempt may take to stop
}

// LongLease returns how long the worker may run the attempt without a link. 0 means the usual lease.
func (s Single) LongLease() time.Duration {
	switch {
	case !s.Detached && !s.Terminal:
		return 0
	case s.GiveUp == 0:
		return maxLease
	}
	return max(0, min(maxLease, s.GiveUp-s.Grace-noticeTime))
}

// StoppedAfter returns the silence after which the worker has stopped an attempt with the long lease.
func (s Single) StoppedAfter() time.Duration { return noticeTime + s.LongLease() + s.Grace }
