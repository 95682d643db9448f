package membership

import "time"

// UntilBeat is for scagent's own use. It returns the time until the next multiple of d since Start,
// or d if the Pool hasn't started.
//
// memberlist sends its probes at whole seconds after Start, so periodic work that sleeps this long
// wakes up together with a probe, and an idle process wakes less often. Nodes that started at
// different times don't wake in step.
func (p *Pool) UntilBeat(d time.Duration) time.Duration {
	started := p.started.Load()
	if started == nil {
		return d
	}
	return untilMultiple(*started, d)
}

// untilMultiple returns the time until the next multiple of d since a start.
func untilMultiple(start time.Time, d time.Duration) time.Duration { return d - time.Since(start)%d }
