package memnet

import (
	"sync"
	"time"
)

// line transports values in one direction, in order. It delivers each after its delay, but none
// while it is held.
type line[T any] struct {
	mu       *sync.Mutex // the owner's; held at every call, and guards the fields below
	deliver  func(T)     // constant; called with mu held
	held     bool        // set by hold
	items    []item[T]   // on their way, the next to arrive first
	timerSet bool        // a timer is set that calls deliverDue
}

type item[T any] struct {
	value   T
	arrival time.Time
}

// put sends v. The owner limits the number of values on their way.
func (l *line[T]) put(v T, delay time.Duration) {
	if l.direct(delay) {
		l.deliver(v)
		return
	}
	l.items = append(l.items, item[T]{v, time.Now().Add(delay)})
	l.setTimer()
}

// direct reports whether put would deliver at once.
func (l *line[T]) direct(delay time.Duration) bool {
	return delay == 0 && !l.held && len(l.items) == 0
}

// hold stops the line, or lets it continue.
func (l *line[T]) hold(held bool) {
	l.held = held
	l.deliverDue()
}

// deliverDue delivers the values that are due.
func (l *line[T]) deliverDue() {
	now := time.Now()
	for !l.held && len(l.items) > 0 && !l.items[0].arrival.After(now) {
		v := l.items[0].value
		l.items[0] = item[T]{} // for the garbage collector
		l.items = l.items[1:]
		l.deliver(v)
	}
	l.setTimer()
}

// setTimer sets a timer for the first item. After the delay was shortened, an item can be due earlier
// than the one before it, and is then delivered together with that one.
func (l *line[T]) setTimer() {
	if l.timerSet || l.held || len(l.items) == 0 {
		return
	}
	l.timerSet = true
	time.AfterFunc(time.Until(l.items[0].arrival), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.timerSet = false
		l.deliverDue()
	})
}

// clear drops all values on their way.
func (l *line[T]) clear() { l.items = nil }
