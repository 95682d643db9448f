package worker

import "github.com/scagent/scagent/tasks/wire"

// Widen enlarges an attempt's window, which is the amount of its output that may be unacknowledged.
// The windows of all attempts together grow by at most wire.MaxWindowGrowth.
func (w *Worker) Widen(l *wire.Link, k wire.Key, size uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()

	a := w.attemptOfLocked(l, k)
	if a == nil {
		return
	}

	// A window doubles only a few times, so this loop is rare.
	free := uint64(wire.MaxWindowGrowth)
	for _, other := range w.attempts {
		free -= min(free, other.out.Load().growth())
	}

	o := a.out.Load()
	o.widen(min(uint64(size), wire.MaxWindow, wire.Window+o.growth()+free))
}

// growth returns the bytes by which the window exceeds wire.Window.
func (o *output) growth() uint64 {
	if o == nil {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.window - wire.Window
}

// widen sets the size of the window, unless it is larger already.
func (o *output) widen(size uint64) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	o.window = max(o.window, size)
	o.changed.Broadcast()
}
