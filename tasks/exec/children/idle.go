package children

import "slices"

// The number of idle interpreters is bounded by the most that were busy at once. Two jobs can then alternate in all slots.
const (
	idlePerBusy  = 2
	minIdleLimit = 4
)

// warmSet has the interpreters of a Pool. Pool.mu guards it.
type warmSet struct {
	idle     []*Warm // the one that was used last is at the end
	busy     int
	mostBusy int
	noIdle   bool // see AllowIdle
}

// add counts a process that has become busy.
func (s *warmSet) add() {
	s.busy++
	s.mostBusy = max(s.mostBusy, s.busy)
}

// Take returns the idle interpreter with this key that was used last, or nil.
func (p *Pool) Take(key string) *Warm {
	return p.TakeBest(key, func(*Warm) int64 { return 0 })
}

// TakeBest is Take among the interpreters with the highest score. score must not block.
func (p *Pool) TakeBest(key string, score func(*Warm) int64) (best *Warm) {
	p.mu.Lock()
	defer p.mu.Unlock()

	var highest int64
	for _, w := range slices.Backward(p.warm.idle) {
		if w.Key != key || !w.Alive() {
			continue
		}
		if s := score(w); best == nil || s > highest {
			best = w
			highest = s
		}
	}

	if best != nil {
		p.warm.idle = slices.DeleteFunc(p.warm.idle, func(w *Warm) bool { return w == best })
		p.warm.add()
	}
	return best
}

// Keep makes the process idle. It ends the process if that is not possible.
func (w *Warm) Keep() {
	if kept := w.pool.keep(w); !kept {
		w.End()
	}
}

func (p *Pool) keep(w *Warm) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	s := &p.warm
	if s.noIdle || !w.Alive() {
		return false
	}

	s.busy--
	s.idle = append(s.idle, w)
	w.proc.expiry.Reset(MaxIdle)

	if len(s.idle) > max(minIdleLimit, idlePerBusy*s.mostBusy) {
		oldest := s.idle[0]
		p.evictLocked(func(w *Warm) bool { return w == oldest })
	}
	return true
}

// AllowIdle(false) ends the idle interpreters, and each busy one after its call, until AllowIdle(true). It does not wait.
func (p *Pool) AllowIdle(allowed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.warm.noIdle = !allowed
	p.evictLocked(func(*Warm) bool { return !allowed })
}

// Evict ends the idle interpreters that selects returns true for, and waits until their Homes are closed. selects gets the
// one that was used last first, and must not block.
func (p *Pool) Evict(selects func(*Warm) bool) {
	p.mu.Lock()
	evicted := p.evictLocked(selects)
	p.mu.Unlock()

	for _, w := range evicted {
		w.ended.Wait()
	}
}

func (p *Pool) evictLocked(selects func(*Warm) bool) (evicted []*Warm) {
	for i, w := range slices.Backward(p.warm.idle) {
		if selects(w) {
			p.warm.idle = slices.Delete(p.warm.idle, i, i+1)
			w.ended.Go(w.end)
			p.wg.Go(w.ended.Wait)
			evicted = append(evicted, w)
		}
	}
	return evicted
}
