package master

import (
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// growWindow widens the window of a if that limits its output. taken is the result of takeOutput.
func (a *attempt) growWindow(l *wire.Link, taken uint64) {
	m := a.t.run.m
	window := &a.output.Window
	if !window.IsDue(taken) {
		return
	}

	// The smoothed round trip includes the queues that a window fills, so it would grow with the window.
	added := window.Adjust(taken, time.Now(), l.MinRTT(), wire.MaxWindowGrowth-m.windowGrowth)
	if added == 0 {
		return
	}

	m.windowGrowth += added
	a.allocExtra().windowGrowth += added
	a.sendWindowSize(l)
}

// sendWindowSize tells the worker about a window that has grown. Each link begins with wire.Window.
func (a *attempt) sendWindowSize(l *wire.Link) {
	if o := a.output; o != nil && o.Window.Growth() > 0 {
		l.SendWiden(a.key(), uint32(o.Window.Size()))
	}
}

// releaseWindow leaves the growth of the window of a to other attempts.
func (a *attempt) releaseWindow() {
	a.t.run.m.windowGrowth -= a.extra.windowGrowth
	a.extra.windowGrowth = 0
}
