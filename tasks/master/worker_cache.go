package master

// This file has the master's part in the caches of workers.

// noteOfferLocked notes that w gets a task of r. A worker keeps what the tasks of a batch share, see wire.Terms.
func (r *Run) noteOfferLocked(w *worker) {
	if !r.FromInputs() {
		return
	}

	extra := r.allocExtraLocked()
	if extra.offeredTo == nil {
		extra.offeredTo = map[*worker]bool{}
	}
	extra.offeredTo[w] = true
}

// withdrawLocked tells the workers of r, which has ended, that no further task follows.
func (r *Run) withdrawLocked() {
	if r.extra == nil {
		return
	}

	for w := range r.extra.offeredTo {
		if w.link != nil {
			w.link.SendAnnounce(r.id, nil)
		}
	}
	r.extra.offeredTo = nil
}
