package membership

import "time"

// UntilBeat returns the time until the next multiple of d since Start. memberlist probes at whole seconds since then,
// so periodic work that waits this long shares its wake-up. The beats of two nodes differ as their starts do.
func (p *Pool) UntilBeat(d time.Duration) time.Duration {
	started := p.started.Load()
	if started == nil {
		return d
	}
	return untilMultiple(*started, d)
}

// untilMultiple returns the time until the next multiple of d since a start.
func untilMultiple(start time.Time, d time.Duration) time.Duration { return d - time.Since(start)%d }
