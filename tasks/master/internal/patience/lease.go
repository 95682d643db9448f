package patience

import "time"

const (
	// maxLease is the longest lease. It covers a one-minute outage, plus the time for the master to
	// restart or for the nodes to find each other again.
	maxLease = 2 * time.Minute
	// noticeTime is how long a silent worker may take to notice that its link is gone. Behind a
	// relay, that takes ten normal leases.
	noticeTime = 35 * time.Second
)

// Single describes a task that runs at most once. If its worker goes silent, no other attempt can
// take over, so giving up early helps only if a client is waiting for the answer.
type Single struct {
	Detached bool
	Terminal bool
	GiveUp   time.Duration // the user's limit on silence; 0 if there is none
	Grace    time.Duration // how long the attempt may take to stop
}

// LongLease returns how long the worker may keep running the attempt without a link to the master.
// It returns 0 if the normal lease applies.
func (s Single) LongLease() time.Duration {
	switch {
	case !s.Detached && !s.Terminal:
		return 0
	case s.GiveUp == 0:
		return maxLease
	}
	return max(0, min(maxLease, s.GiveUp-s.Grace-noticeTime))
}

// StoppedAfter returns how long a worker must be silent before it is certain to have stopped an
// attempt that has the long lease.
func (s Single) StoppedAfter() time.Duration { return noticeTime + s.LongLease() + s.Grace }
