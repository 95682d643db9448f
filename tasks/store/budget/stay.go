package budget

import "time"

// removeWhenDue removes an entry that exceeds the limit. If the entry's StaysUntil is still in the
// future, it schedules a Trim for that time instead.
func (b *Budget) removeWhenDue(it item) (removed bool) {
	if time.Now().Before(it.StaysUntil) {
		b.planTrim(it.StaysUntil)
		return false
	}
	return b.remove(it) > 0
}

// planTrim schedules a call of Trim at the given time, unless an earlier one is already scheduled.
func (b *Budget) planTrim(at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	isPlanned := b.trimTimer != nil && !b.trimAt.After(at)
	if isPlanned || b.closed {
		return
	}

	b.cancelTrimLocked()
	b.trimAt = at
	b.trimTimer = time.AfterFunc(time.Until(at), b.trimAsPlanned)
}

func (b *Budget) trimAsPlanned() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.cancelTrimLocked()
	if !b.closed {
		b.wg.Go(b.Trim)
	}
}

func (b *Budget) cancelTrimLocked() {
	if b.trimTimer != nil {
		b.trimTimer.Stop()
		b.trimTimer = nil
	}
}
