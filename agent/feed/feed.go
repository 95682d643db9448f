package api

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/membership/wake"
)

// The limits of the events that a Feed remembers, and of the queue of each subscriber: their
// number, and the bytes that they carry. A single event may carry more.
const (
	FeedEvents = 1000
	FeedBytes  = 4 << 20
)

// ErrFeedClosed ends every subscription when the agent ends.
var ErrFeedClosed = errors.New("the agent is shutting down")

// Feed delivers the events of GET /v1/events to any number of subscribers, and never waits for one. It
// numbers the events and remembers the last ones, so that a subscriber that lost its connection can resume.
// It is safe for concurrent use.
//
// The number of the first event is the time at which the Feed was made, in milliseconds.
// Therefore numbers grow across restarts of the agent, and a client that resumes learns
// that it has missed events.
type Feed struct {
	first uint64 // number of the first event; constant

	// mu guards the fields below, and the queues of the subscriptions. Nothing blocks
	// while it is held.
	mu         sync.Mutex
	remembered eventQueue
	next       uint64 // number of the next event
	subs       map[*Subscription]struct{}
	closed     bool
}

// NewFeed returns a Feed without events.
func NewFeed() *Feed {
	n := uint64(time.Now().UnixMilli())
	return &Feed{first: n, next: n, subs: map[*Subscription]struct{}{}}
}

// Append adds an event, and sets its number and, unless it has one, its time. It never blocks and
// calls no subscriber. The caller must not change what the event points to afterwards.
func (f *Feed) Append(e Event) {
	if e.Time.IsZero() {
		e.Time = Time{time.Now()}
	}
	if e.Data == nil {
		e.Data = new(bus.Data)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	e.Seq = f.next
	f.next++
	for f.remembered.full(&e) {
		f.remembered.pop()
	}
	f.remembered.push(&e)
	for s := range f.subs {
		s.addLocked(&e)
	}
}

// Wants reports whether an event with this name would have a subscriber now.
func (f *Feed) Wants(name string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for s := range f.subs {
		if s.wants(name) {
			return true
		}
	}
	return false
}

// Last returns the number of the newest event.
func (f *Feed) Last() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.next - 1
}

// Subscribe returns the events after the one with the given number: 0 for all remembered events,
// Last for new ones only. With patterns it returns the events whose names match one of them, and
// every EventMissed; without, all but EventReceived and EventComplete. The first event is an EventMissed if
// some of these events are forgotten, or if the number is not from this Feed.
func (f *Feed) Subscribe(after uint64, patterns ...bus.Pattern) *Subscription {
	s := &Subscription{f: f, patterns: slices.Clone(patterns), wake: wake.New()}
	f.mu.Lock()
	defer f.mu.Unlock()
	oldest := f.next - uint64(len(f.remembered.events))
	if after+1 < oldest || after >= f.next {
		if after != 0 {
			known := len(patterns) == 0 && after+1 >= f.first && after < oldest
			s.lost = lost{upTo: oldest - 1, n: oldest - 1 - after, unknown: !known}
		}
		after = oldest - 1
	}
	for _, e := range f.remembered.events[after+1-oldest:] {
		s.addLocked(e)
	}
	f.subs[s] = struct{}{}
	return s
}

// Close ends all subscriptions and drops later events. It may be called twice.
func (f *Feed) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	for s := range f.subs {
		s.wake.Send()
	}
}

// Subscription is the queue of one reader of a Feed. When it is full, it loses the oldest events, and the reader
// gets an EventMissed in their place. It must be used by one goroutine only.
type Subscription struct {
	f        *Feed
	patterns []bus.Pattern // constant
	wake     wake.Signal   // the queue may have changed

	// f.mu guards the fields below.
	waiting eventQueue
	lost    lost // since the last EventMissed; older than every waiting event
}

// lost counts the events that a reader has lost.
type lost struct {
	upTo    uint64 // number of the last one; 0: none is lost
	n       uint64 // how many
	unknown bool   // n is not known
}

// addLocked queues an event if the reader wants it.
func (s *Subscription) addLocked(e *Event) {
	if !s.wants(e.Event) {
		return
	}
	for s.waiting.full(e) {
		old := s.waiting.pop()
		s.lost.upTo = old.Seq
		if old.Event == EventMissed { // it stands for several events
			s.lost.unknown = s.lost.unknown || old.Missed == 0
			s.lost.n += old.Missed
		} else {
			s.lost.n++
		}
	}
	s.waiting.push(e)
	if len(s.waiting.events) == 1 { // otherwise the reader does not wait, or will find a token
		s.wake.Send()
	}
}

func (s *Subscription) wants(name string) bool {
	if name == EventMissed {
		return true
	}
	if len(s.patterns) == 0 {
		return name != EventReceived && name != EventComplete
	}
	return slices.ContainsFunc(s.patterns, func(p bus.Pattern) bool { return p.Match(name) })
}

// Next waits for the next event, which is an EventMissed where some were lost. Errors:
// ErrFeedClosed after the last event, or the cause of ctx.
func (s *Subscription) Next(ctx context.Context) (Event, error) {
	for {
		if e, ok, err := s.poll(); ok || err != nil {
			return e, err
		}
		if !wake.Wait(ctx, s.wake) {
			return Event{}, context.Cause(ctx)
		}
	}
}

// poll returns the next event if there is one.
func (s *Subscription) poll() (e Event, ok bool, err error) {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	switch {
	case s.lost.upTo != 0:
		e = Event{Seq: s.lost.upTo, Time: Time{time.Now()}, Event: EventMissed, Data: new(bus.Data)}
		if !s.lost.unknown {
			e.Missed = s.lost.n
		}
		s.lost = lost{}
		return e, true, nil
	case len(s.waiting.events) > 0:
		return *s.waiting.pop(), true, nil
	case s.f.closed:
		return e, false, ErrFeedClosed
	}
	return e, false, nil
}

// Close ends the subscription, which must not be used afterwards.
func (s *Subscription) Close() {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	delete(s.f.subs, s)
	s.waiting = eventQueue{}
}

// eventQueue holds at most FeedEvents events, which carry at most FeedBytes, or one event that carries more.
// Before push, the caller must make room with pop until full returns false.
type eventQueue struct {
	events []*Event // the oldest first
	bytes  int      // that the events carry
}

// full reports whether the queue has no room for an event. An empty queue has room for any.
func (q *eventQueue) full(e *Event) bool {
	return len(q.events) == FeedEvents || len(q.events) > 0 && q.bytes+e.carried() > FeedBytes
}

func (q *eventQueue) push(e *Event) {
	q.events = append(q.events, e)
	q.bytes += e.carried()
}

// pop removes the oldest event. The queue must not be empty.
func (q *eventQueue) pop() *Event {
	e := q.events[0]
	q.events[0] = nil // for the garbage collector
	q.events = q.events[1:]
	q.bytes -= e.carried()
	return e
}

// carried returns the size of the data in an event.
func (e *Event) carried() int {
	n := e.Data.Len()
	if e.Member != nil {
		n += len(e.Member.Data) + len(e.Member.Facts)
	}
	return n
}
