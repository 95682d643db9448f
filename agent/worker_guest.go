package agent

import (
	"time"

	"github.com/scagent/scagent/agent/internal/guest"
	"github.com/scagent/scagent/membership/wake"
)

// watchAsGuest pauses the worker while the host's own user needs the machine. It makes the first
// check before it returns, so a host that starts on battery is paused right away.
func (a *Agent) watchAsGuest() {
	host := a.guestHost()
	if host == nil {
		return
	}

	var watch guest.Watch
	paused := false
	update := func() {
		reason := watch.Update(time.Now(), host.ReadHost())
		if pauses := reason != ""; pauses != paused {
			paused = pauses
			a.worker.SetPaused(paused)
			a.hub.SendLoad() // gossip may be late or lost
		}
		a.health.SetPaused(reason)
	}

	update()
	a.wg.Go(func() {
		for wake.Wait(a.ctx, a.conns.Beat(guest.Interval)) {
			update()
		}
	})
}

// guestHost returns the source of the host's battery and load readings. With a test network, that
// is the network itself if it implements guest.Host, and otherwise nil.
func (a *Agent) guestHost() guest.Host {
	if !a.cfg.onRealNetwork() {
		host, _ := a.cfg.Network.(guest.Host)
		return host
	}
	return &guest.Machine{Nets: a.runners.Work.Nets, BusySlots: func() int { return int(a.worker.Load().Busy) }}
}
