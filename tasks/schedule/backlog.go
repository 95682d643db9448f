package schedule

// The room of a task is free while its files travel to the master. If the link is slower than the tasks, these files
// would fill the disk of the worker. So a worker with a backlog gets no more tasks of that class.

// maxBacklogBytes is the size of the files that may wait at a worker, whatever their number.
const maxBacklogBytes = 16 << 20

// backlog has the results of one class whose files wait at a worker, or are on their way.
type backlog struct {
	results int
	bytes   int64
}

// Returning notes that the files of a task of c, with their size in bytes, begin to travel from w. The caller calls
// arrived when the transfer has ended.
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
