package master

// This file tells workers how long to cache the files that a batch's tasks share.

// noteOfferLocked records that w is getting a task of r, if r is a batch. The worker caches what
// the batch's tasks share until it is told that the batch has ended, see wire.Terms.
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

// withdrawLocked tells the workers that ran tasks of r that it has ended, so no more tasks will
// follow.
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
