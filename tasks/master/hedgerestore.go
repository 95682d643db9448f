package master

import "github.com/scagent/scagent/tasks"

// resumeHedgingLocked starts the search for stragglers of a restored run. The running times from before the restart
// are in its results, which are read in the background.
func (r *Run) resumeHedgingLocked() {
	if r.extra != nil && r.extra.hedging != nil {
		return
	}

	r.startHedgingLocked()
	r.m.after(0, func() { r.m.wg.Go(r.readRunTimes) })
}

func (r *Run) readRunTimes() {
	var successes []tasks.Outcome
	for result := range r.Each() {
		if result.State == tasks.StateDone {
			successes = append(successes, tasks.Outcome{Started: result.Started, Finished: result.Finished})
		}
		if len(successes) == maxRunTimes {
			break
		}
	}

	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	for i := range successes {
		r.noteSuccessLocked(&successes[i])
	}
}
