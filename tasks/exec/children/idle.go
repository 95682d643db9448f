package children

import "slices"

// A Pool keeps up to idlePerBusy times as many idle interpreters as were ever busy at once, and may
// always keep minIdleLimit. This lets two jobs take turns in all slots without restarting their
// interpreters.
const (
	idlePerBusy  = 2
	minIdleLimit = 4
)

// warmSet tracks the interpreters of a Pool. Pool.mu guards it.
type warmSet struct {
	idle     []*Warm // most recently used last
	busy     int
	mostBusy int
	noIdle   bool // set by AllowIdle(false)
}

// add counts a process that has become busy.
func (s *warmSet) add() {
	s.busy++
	s.mostBusy = max(s.mostBusy, s.busy)
}

// Take claims the most recently used idle interpreter with the given key. It returns nil if there
// is none.
func (p *Pool) Take(key string) *Warm {
	return p.TakeBest(key, func(*Warm) int64 { return 0 })
}

// TakeBest claims the idle interpreter with the given key that has the highest score, preferring
// the most recently used in a tie. It returns nil if there is none. score must not block.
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

// Keep returns the interpreter to the Pool for later calls. If it can't be reused, or the Pool
// doesn't allow idle interpreters, Keep ends it instead.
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

// AllowIdle sets whether the Pool keeps idle interpreters. Passing false ends the idle ones,
// without waiting for them, and makes each busy one end after its call.
func (p *Pool) AllowIdle(allowed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.warm.noIdle = !allowed
	p.evictLocked(func(*Warm) bool { return !allowed })
}

// Evict ends each idle interpreter for which selects returns true, and waits until its Home is
// closed. selects is called for the most recently used interpreter first, and must not block.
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
