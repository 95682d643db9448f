package master

import (
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// growWindow enlarges the flow-control window of a if the window is slowing its output down. taken
// is the result of takeOutput.
func (a *attempt) growWindow(l *wire.Link, taken uint64) {
	m := a.t.run.m
	window := &a.output.Window
	if !window.IsDue(taken) {
		return
	}

	// Use the minimum round-trip time. The smoothed one includes the queues that the window fills,
	// so it would grow with the window.
	added := window.Adjust(taken, time.Now(), l.MinRTT(), wire.MaxWindowGrowth-m.windowGrowth)
	if added == 0 {
		return
	}

	m.windowGrowth += added
	a.allocExtra().windowGrowth += added
	a.sendWindowSize(l)
}

// sendWindowSize tells the worker the size of the attempt's window, if it has grown. On each new
// link, the worker starts from wire.Window.
func (a *attempt) sendWindowSize(l *wire.Link) {
	if o := a.output; o != nil && o.Window.Growth() > 0 {
		l.SendWiden(a.key(), uint32(o.Window.Size()))
	}
}

// releaseWindow returns the growth of a's window to the budget that all attempts share.
func (a *attempt) releaseWindow() {
	a.t.run.m.windowGrowth -= a.extra.windowGrowth
	a.extra.windowGrowth = 0
}
