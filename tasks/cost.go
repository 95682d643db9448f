package tasks

import "time"

// Cost has what an attempt has used beside its run time. Short attempts have none, nor have those of workers up to release 5.
type Cost struct {
	Fetching time.Duration // of its inputs and its image, before its program started
	Setup    time.Duration // likewise

	// MemoryBytes is the largest sample of the memory of all its processes together. It is 0 if it had only one.
	MemoryBytes int64

	// StartsEarly says that Outcome.Started may lie before the end of the preparation, as for a clone or a failed setup.
	// Running is then the time of the program, or 0 if it has not started.
	StartsEarly bool
	Running     time.Duration
}

// OrZero returns a copy of c, or the zero value if c is nil.
func (c *Cost) OrZero() Cost {
	if c == nil {
		return Cost{}
	}
	return *c
}

// PeakMemoryBytes returns the most memory that the processes of the attempt are known to have had together.
func (o *Outcome) PeakMemoryBytes() int64 { return max(o.MaxRSS, o.Cost.OrZero().MemoryBytes) }

// RunTime returns how long the program or function ran. known is false if it did not, or if its worker was lost.
func (o *Outcome) RunTime() (_ time.Duration, known bool) {
	if o.Reused || o.Started.IsZero() || o.Finished.IsZero() {
		return 0, false
	}
	if cost := o.Cost.OrZero(); cost.StartsEarly {
		return cost.Running, true
	}
	return max(0, o.Finished.Sub(o.Started)), true
}
