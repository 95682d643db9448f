package worker

import (
	"maps"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/histogram"
)

// Stats counts attempts since the start of the worker.
type Stats struct {
	Ran         map[Ending]histogram.Times // run times of attempts that have ended
	Rejected    map[tasks.Code]uint64      // offers that were rejected, at once or while they were queued
	OutputBytes uint64                     // written by attempts that have ended
}

// Ending is the key by which Stats groups finished attempts: their kind and their outcome code.
type Ending struct {
	Kind tasks.Kind
	Code tasks.Code
}

// counters collects the Stats. Worker.mu guards it.
type counters struct {
	ran         map[Ending]*histogram.Times
	rejected    map[tasks.Code]uint64
	outputBytes uint64
	lastEnd     time.Time // when the last attempt ended or was delivered

	last    Ending           // the Ending of the last attempt
	lastRan *histogram.Times // ran[last]; saves most lookups
}

// ended counts an attempt that has ended.
func (c *counters) ended(k tasks.Kind, o *tasks.Outcome) {
	if e := (Ending{k, o.Code}); c.lastRan == nil || e != c.last {
		if c.ran[e] == nil {
			c.ran[e] = new(histogram.Times)
		}
		c.last = e
		c.lastRan = c.ran[e]
	}

	c.lastRan.Add(o.Finished.Sub(o.Started))
	c.outputBytes += uint64(o.StdoutBytes + o.StderrBytes)
	if o.Finished.After(c.lastEnd) {
		c.lastEnd = o.Finished
	}
}

// Stats returns the counters.
func (w *Worker) Stats() Stats {
	w.mu.Lock()
	defer w.mu.Unlock()

	s := Stats{
		Ran:         map[Ending]histogram.Times{},
		Rejected:    maps.Clone(w.stats.rejected),
		OutputBytes: w.stats.outputBytes,
	}
	for e, times := range w.stats.ran {
		s.Ran[e] = *times
	}
	return s
}
