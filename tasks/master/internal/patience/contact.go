package patience

import "time"

// answerTime is how long workers have to answer after the master has reconnected. It is long enough
// for a dial that was already in progress, and one more.
const answerTime = 10 * time.Second

// Reach says whether a master reaches other hosts.
type Reach uint8

const (
	Connected Reach = iota
	Unheard         // several workers are silent and none answers; the fault may be on their side
	Offline         // the host has no network
)

// Contact tracks whether the master is connected. The zero value is connected.
type Contact struct {
	reach      Reach
	doubtSince time.Time // when the master stopped hearing other hosts; zero while it hears one
	countsFrom time.Time // earlier silence does not count
	aloneAt    time.Time // the last time that no second worker was expected to answer
}

// Observation is what the master knows of its own network.
type Observation struct {
	Now           time.Time
	Lease         time.Duration
	HearsWorker   bool // a worker on another host answers
	SilentWorkers int  // workers on other hosts that should answer, and do not
	Offline       bool // no network interface works
}

// Observe updates c. The master calls it regularly while a worker is silent, and when a link opens
// while it is in doubt.
func (c *Contact) Observe(o Observation) {
	if !o.HearsWorker && o.SilentWorkers < 2 {
		c.aloneAt = o.Now
	}

	if o.HearsWorker || !o.Offline && o.SilentWorkers < 2 {
		if c.reach != Connected {
			c.countsFrom = o.Now.Add(answerTime - o.Lease)
		}
		c.reach = Connected
		c.doubtSince = time.Time{}
		return
	}

	if c.doubtSince.IsZero() {
		c.doubtSince = o.Now
	}

	switch {
	case o.Offline:
		c.reach = Offline
	case o.Now.Sub(c.doubtSince) >= o.Lease/3: // wait until the master has had time to dial other workers
		c.reach = Unheard
	}
}

// Reach returns the present state.
func (c *Contact) Reach() Reach { return c.reach }

// InDoubt reports whether the master may be cut off: no worker on another host answers, and either
// several are silent or the host has no network.
func (c *Contact) InDoubt() bool { return !c.doubtSince.IsZero() }

// Silence returns how long a worker has been silent, given that its silence began at since. Time
// during which the master itself may have been cut off doesn't count.
func (c *Contact) Silence(since, now time.Time) time.Duration {
	if c.InDoubt() {
		return 0
	}
	if since.Before(c.countsFrom) {
		since = c.countsFrom
	}
	return max(0, now.Sub(since))
}

// WitnessedSilence is like Silence, but counts only the time during which another worker was
// answering. Silence alone treats a single silent worker as absent, even though the master may be
// the one that has moved to another network.
func (c *Contact) WitnessedSilence(since, now time.Time) time.Duration {
	return min(c.Silence(since, now), now.Sub(c.aloneAt))
}

// Abandoned reports whether the master has heard from no worker for so long that tasks should also
// run on its own host. The master can't tell its own outage from an outage of all workers, and must
// not wait forever.
func (c *Contact) Abandoned(now time.Time) bool {
	return c.reach == Unheard && now.Sub(c.doubtSince) >= MaxWait
}

// FailedInDoubt reports whether a member that was declared failed at the given time may still be
// alive, because the master heard no other host at that time.
func (c *Contact) FailedInDoubt(at time.Time) bool { return c.InDoubt() && at.After(c.doubtSince) }
