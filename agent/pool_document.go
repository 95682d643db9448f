package agent

import (
	"reflect"
	"sync"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// ownDocument manages the document that describes this node to the other members: its data,
// functions, resources and so on.
type ownDocument struct {
	membership.Document                  // the document as it was at the start
	pool                *membership.Pool // holds the current document
	mu                  sync.Mutex       // serializes change
}

// change applies edit to the current document, and announces the result if it differs. It does not
// wait for the network.
func (d *ownDocument) change(edit func(*membership.Document)) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	before := d.pool.Self().Document
	after := before
	edit(&after)

	if reflect.DeepEqual(after, before) {
		return nil
	}
	return d.pool.SetDocument(after)
}

// resourcesInterval is how often a worker checks its GPUs and the free space on its disk.
const resourcesInterval = 15 * time.Second

// watchResources periodically announces changes in the host's resources, until the agent closes.
func (a *Agent) watchResources() {
	for wake.Wait(a.ctx, a.conns.Beat(resourcesInterval)) {
		a.announceResources()
	}
}

// watchGPUs reads the memory of the GPUs, at the same times as watchResources checks them.
func (a *Agent) watchGPUs() {
	tick := func() <-chan time.Time { return a.conns.Beat(resourcesInterval) }
	a.resources.WatchGPUs(a.ctx, tick, a.announceResources)
}

func (a *Agent) announceResources() {
	if err := a.document.change(a.resources.Describe); err != nil {
		a.logger.Warn("agent: can't announce a change of this host", "err", err)
	}
}
