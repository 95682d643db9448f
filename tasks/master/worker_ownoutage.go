package master

import (
	"time"

	"github.com/scagent/scagent/tasks/master/internal/patience"
)

// The master can only tell a silent worker from an outage of its own network if it hears from
// another host. This file looks for such a host.

// maxWitnesses is how many workers without tasks the master dials at once, to learn whether it is connected.
const maxWitnesses = 3

// contact tracks whether the master itself is connected to the network. Master.mu guards it.
type contact struct {
	patience.Contact
	cfg         *Config
	workers     map[string]*worker // the roster's map
	checkedAt   time.Time
	hearsWorker bool // another host's worker was answering at checkedAt
}

// check refreshes the contact, unless it was refreshed very recently. It is called while a worker
// is silent, and many silent workers share one check.
func (c *contact) check() {
	if time.Since(c.checkedAt) >= watchInterval/2 {
		c.checkNow()
	}
}

func (c *contact) checkNow() {
	cfg := c.cfg
	o := patience.Observation{Now: time.Now(), Lease: cfg.Lease}
	c.checkedAt = o.Now

	var witnesses []*worker
	for _, w := range c.workers {
		switch {
		case w.ID == cfg.Node, w.ID == cfg.Host:
		case w.answers():
			o.HearsWorker = true
		case w.shouldAnswer():
			o.SilentWorkers++
			if w.isIdle() && w.Listed && len(witnesses) < maxWitnesses {
				witnesses = append(witnesses, w)
			}
		}
	}

	o.Offline = !o.HearsWorker && cfg.Offline()
	c.hearsWorker = o.HearsWorker
	c.Observe(o)

	if c.InDoubt() {
		for _, w := range witnesses {
			w.dial()
		}
	}
}

// answers reports whether w is connected, and its latest heartbeat arrived on time.
func (w *worker) answers() bool {
	return w.link != nil && time.Since(w.link.LastHeard()) < w.m.cfg.Lease*2/3
}

// shouldAnswer reports whether w is expected to answer, so that its silence could indicate an
// outage. It isn't expected to if its agent is known to have ended, or if it failed while the
// master could still hear other workers.
func (w *worker) shouldAnswer() bool {
	if w.stopped || w.expelled || refused(w.dialErr) {
		return false
	}
	return w.Listed || w.hasTasks() || w.m.contact.FailedInDoubt(w.goneAt)
}

// isSilent reports whether w has no link, and a dial has failed.
func (w *worker) isSilent() bool { return w.link == nil && w.dialErr != nil }

// silence returns for how long w has been away while the master was connected.
func (w *worker) silence() time.Duration { return w.m.contact.Silence(w.awaySince(), time.Now()) }

// hearsOthersLocked reports whether the master currently considers itself connected, so that a
// worker's silence counts against that worker.
func (m *Master) hearsOthersLocked() bool {
	m.contact.check()
	return m.contact.Silence(time.Time{}, time.Now()) > 0
}
