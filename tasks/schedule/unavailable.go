package schedule

// Forced reports whether the tasks of c also run on unavailable workers.
func (c *Class) Forced() bool { return c.key.force }

// Admits reports whether w accepts tasks of c, considering only Worker.Unavailable.
func (w *Worker) Admits(c *Class) bool { return !w.Unavailable || c.Forced() || w.hasCallerOf(c) }

// firstAdmitted returns the first task in the queue of w that w admits, or nil.
func (w *Worker) firstAdmitted() *Task {
	for t := range w.queue.each() {
		if w.Admits(t.Class) {
			return t
		}
	}
	return nil
}
