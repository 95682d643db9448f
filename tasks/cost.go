package tasks

import "time"

// Cost reports what an attempt used besides its running time; see Outcome.Cost. Most short attempts
// have no Cost.
type Cost struct {
	Fetching time.Duration // the time spent fetching inputs and the image before the program started
	Setup    time.Duration // the time spent on the setup before the program started

	// MemoryBytes is the highest sampled memory use of all the attempt's processes together. It is
	// 0 if no sample found more than one process, and on systems other than Linux.
	MemoryBytes int64

	// StartsEarly says that Outcome.Started may be before the end of the preparation, as with a git
	// clone or a failed setup.
	StartsEarly bool
	// Running is how long the program ran if StartsEarly is set, or 0 if it never started.
	Running time.Duration
}

// OrZero returns a copy of c, or the zero value if c is nil.
func (c *Cost) OrZero() Cost {
	if c == nil {
		return Cost{}
	}
	return *c
}

// PeakMemoryBytes returns the highest known memory use of the attempt's processes together.
func (o *Outcome) PeakMemoryBytes() int64 { return max(o.MaxRSS, o.Cost.OrZero().MemoryBytes) }

// RunTime returns how long the program or function ran. known is false if the result was reused,
// or if no worker reported the times, for example because it was lost. An attempt that failed before
// its program started can have a known time, such as 0.
func (o *Outcome) RunTime() (_ time.Duration, known bool) {
	if o.Reused || o.Started.IsZero() || o.Finished.IsZero() {
		return 0, false
	}
	if cost := o.Cost.OrZero(); cost.StartsEarly {
		return cost.Running, true
	}
	return max(0, o.Finished.Sub(o.Started)), true
}
