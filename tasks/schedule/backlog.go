package schedule

// A task's slots are freed while its result files are still being sent to the master. If the link
// is slower than the tasks, those files would fill the worker's disk.
//
// A worker therefore gets no more tasks of a class while it has more unsent results of that class
// than slots, and they total more than 16 MiB. The tasks of a list form one class, and so do single
// tasks that have outputs and equal targets.

// maxBacklogBytes is the total size of unsent result files that a worker may always have,
// regardless of their number.
const maxBacklogBytes = 16 << 20

// backlog counts the results of one class whose files are still on a worker or in transit.
type backlog struct {
	results int
	bytes   int64
}

// Returning records that w has started to send the result files of a task of c, which total the
// given number of bytes. The caller must call arrived when the transfer ends.
func (s *Scheduler) Returning(w *Worker, c *Class, bytes int64) (arrived func()) {
	w.addBacklog(c, 1, bytes)
	return func() {
		w.addBacklog(c, -1, -bytes)
		s.Wake(w)
	}
}

func (w *Worker) addBacklog(c *Class, results int, bytes int64) {
	b := w.backlogs[c]
	b.results += results
	b.bytes += bytes

	if b.results == 0 {
		delete(w.backlogs, c)
	} else {
		w.backlogs[c] = b
	}
}

// hasBacklog reports whether tasks of c must wait until w has delivered files.
func (w *Worker) hasBacklog(c *Class) bool {
	if len(w.backlogs) == 0 {
		return false
	}

	b := w.backlogs[c]
	return b.results > w.Info.Slots && b.bytes > maxBacklogBytes
}
