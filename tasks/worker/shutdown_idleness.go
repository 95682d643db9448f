package worker

import "time"

// Duty says why the worker is still needed, or returns "" if it is idle. lastEnd is when its last
// attempt ended or was delivered.
func (w *Worker) Duty() (duty string, lastEnd time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	switch {
	case w.holders > 0 || w.queue.len() > 0:
		duty = "tasks are running here"
	case len(w.attempts) > 0:
		duty = "results or checkpoints have not reached their submitter"
	case w.failed.Len() > 0:
		duty = "directories are being kept for -keep-failed"
	}
	return duty, w.stats.lastEnd
}

// DrainIfIdle makes the worker reject all further offers if it has had no attempts since the given
// time. It reports whether the worker was idle for that long.
func (w *Worker) DrainIfIdle(since time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(w.attempts) > 0 || w.stats.lastEnd.After(since) {
		return false
	}

	w.draining = true
	return true
}
