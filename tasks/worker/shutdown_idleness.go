package worker

import "time"

// Duty returns why the worker is still needed, or "", and when its last attempt has ended or was delivered.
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

// DrainIfIdle rejects all further offers, unless the worker has had an attempt after since. It reports whether it does.
func (w *Worker) DrainIfIdle(since time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(w.attempts) > 0 || w.stats.lastEnd.After(since) {
		return false
	}

	w.draining = true
	return true
}
