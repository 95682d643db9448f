// Package feed delivers events to any number of readers, and never waits for a slow reader.
//
// A Feed numbers its events and remembers the most recent ones, so that a reader that lost its
// connection can resume. Each reader has a Subscription with its own queue. When the queue is full,
// the Feed drops the oldest events, and the reader gets an event named Missed in their place.
//
// The type of the events is a type parameter. A Feed only reads and writes their Head.
package feed

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership/wake"
)

// MaxEvents and MaxBytes limit the number and total data size of the events that a Feed remembers,
// and of the events in each subscriber's queue. A single event may be larger than MaxBytes.
const (
	MaxEvents = 1000
	MaxBytes  = 4 << 20
)

// Missed is the name of the event that stands for events that a reader has lost.
const Missed = "missed"

// ErrClosed is returned by every subscription once the Feed is closed, which happens when the agent
// stops.
var ErrClosed = errors.New("the agent is shutting down")

// Head is the part of an event that a Feed reads and writes.
type Head struct {
	Seq    uint64    // number of the event; set by Append
	Time   time.Time // set by Append if it is zero
	Name   string
	Missed uint64 // in a Missed event, how many events were lost, or 0 if unknown
	Bytes  int    // size of the data in the event
}

// Origin identifies an event from another node. It stays the same if this agent restarts and
// receives the event again. This agent's own events have the zero Origin.
type Origin struct {
	Node, Boot string // the sender's id, and the id of the process that sent the event
	Direct     bool   // true unless the event is a broadcast; the two kinds are numbered separately
	Number     uint64 // position among the sender's events, from 1
}

// Feed delivers events of type E to subscribers, and remembers the last ones for
// subscribers that come back. It is safe for concurrent use.
//
// The number of the first event is the time at which the Feed was made, in milliseconds.
// Therefore numbers grow across restarts of the agent, and a client that resumes learns
// that it has missed events.
type Feed[E any] struct {
	// These fields are constant.
	first    uint64 // number of the first event
	head     func(*E) Head
	setHead  func(*E, Head)
	unlisted []string // names of the events that subscribers get only by pattern

	// mu guards the fields below, and the queues of the subscriptions. Nothing blocks
	// while it is held.
	mu         sync.Mutex
	remembered queue[E]
	next       uint64 // number of the next event
	subs       map[*Subscription[E]]struct{}
	closed     bool
}

// New returns a Feed without events. head and setHead read and write the Head of an event. Events
// with an unlisted name are delivered only to subscribers that have a pattern for them.
func New[E any](head func(*E) Head, setHead func(*E, Head), unlisted ...string) *Feed[E] {
	n := uint64(time.Now().UnixMilli())
	return &Feed[E]{
		first:    n,
		next:     n,
		head:     head,
		setHead:  setHead,
		unlisted: unlisted,
		subs:     map[*Subscription[E]]struct{}{},
	}
}

// Append adds an event, and sets its number and, unless it has one, its time. It never blocks and
// calls no subscriber. The caller must not change what the event points to afterwards.
func (f *Feed[E]) Append(e E) { f.AppendFrom(e, Origin{}) }

// AppendFrom adds an event like Append, and also records its origin, which readers get from
// Subscription.Origin.
func (f *Feed[E]) AppendFrom(e E, origin Origin) {
	it := &item[E]{event: e, origin: origin}
	it.Head = f.head(&it.event)
	it.Time = cmp.Or(it.Time, time.Now())

	f.mu.Lock()
	defer f.mu.Unlock()

	if f.closed {
		return
	}

	it.Seq = f.next
	f.setHead(&it.event, it.Head)
	f.next++

	for f.remembered.full(it) {
		f.remembered.pop()
	}
	f.remembered.push(it)

	for s := range f.subs {
		s.addLocked(it)
	}
}

// Wants reports whether an event with this name would have a subscriber now.
func (f *Feed[E]) Wants(name string) bool {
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
func (f *Feed[E]) Last() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.next - 1
}

// Subscribe returns a subscription to the events whose number is greater than after. Pass 0 for all
// remembered events, or the result of Last for new events only.
//
// If patterns are given, the subscription receives the events whose names match one of them, and
// every Missed event. Otherwise it receives all events except the unlisted ones (see New).
//
// The first event is a Missed if some of the requested events have been forgotten, or if the number
// is not from this Feed. With patterns, that Missed has no count, because the Feed can't tell how
// many of the forgotten events matched.
func (f *Feed[E]) Subscribe(after uint64, patterns ...message.Pattern) *Subscription[E] {
	s := &Subscription[E]{f: f, patterns: slices.Clone(patterns), wake: wake.New()}

	f.mu.Lock()
	defer f.mu.Unlock()

	// A reader that resumes outside the remembered events starts at the oldest one.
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
func (f *Feed[E]) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.closed = true
	for s := range f.subs {
		s.wake.Send()
	}
}

// Subscription is the queue of one reader of a Feed. When it is full, it loses the oldest events, and the reader
// gets a Missed in their place. It must be used by one goroutine only.
type Subscription[E any] struct {
	f        *Feed[E]
	patterns []message.Pattern // constant
	wake     wake.Signal       // the queue may have changed
	origin   Origin            // of the last event that Next returned; only the reader uses it

	// f.mu guards the fields below.
	waiting queue[E]
	lost    lost // events dropped since the last Missed, all older than the waiting ones
}

// lost counts the events that a reader has lost.
type lost struct {
	upTo    uint64 // number of the last lost event, or 0 if none was lost
	n       uint64 // how many
	unknown bool   // n is not known
}

// addLocked queues an event if the reader wants it.
func (s *Subscription[E]) addLocked(e *item[E]) {
	if !s.wants(e.Name) {
		return
	}

	for s.waiting.full(e) {
		old := s.waiting.pop()
		s.lost.upTo = old.Seq
		if old.Name == Missed { // it stands for several events
			s.lost.unknown = s.lost.unknown || old.Missed == 0
			s.lost.n += old.Missed
		} else {
			s.lost.n++
		}
	}

	s.waiting.push(e)
	if len(s.waiting.events) == 1 { // otherwise the reader isn't waiting, or has already been signalled
		s.wake.Send()
	}
}

func (s *Subscription[E]) wants(name string) bool {
	if name == Missed {
		return true
	}
	if len(s.patterns) == 0 {
		return !slices.Contains(s.f.unlisted, name)
	}
	return slices.ContainsFunc(s.patterns, func(p message.Pattern) bool { return p.Match(name) })
}

// Next waits for the next event and returns it. If events were lost, it returns a Missed event in
// their place. The error is ErrClosed after the last event of a closed Feed, or the cause of ctx if
// ctx ends first.
func (s *Subscription[E]) Next(ctx context.Context) (E, error) {
	for {
		e, ok, err := s.poll()
		if ok || err != nil {
			return e, err
		}
		if !wake.Wait(ctx, s.wake) {
			return *new(E), context.Cause(ctx)
		}
	}
}

// Origin returns the Origin of the last event that Next returned.
func (s *Subscription[E]) Origin() Origin { return s.origin }

// poll returns the next event if there is one.
func (s *Subscription[E]) poll() (e E, ok bool, err error) {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()

	switch {
	case s.lost.upTo != 0:
		h := Head{Seq: s.lost.upTo, Time: time.Now(), Name: Missed}
		if !s.lost.unknown {
			h.Missed = s.lost.n
		}
		s.f.setHead(&e, h)
		s.lost = lost{}
		s.origin = Origin{}
		return e, true, nil
	case len(s.waiting.events) > 0:
		it := s.waiting.pop()
		s.origin = it.origin
		return it.event, true, nil
	case s.f.closed:
		return e, false, ErrClosed
	}
	return e, false, nil
}

// Close ends the subscription, which must not be used afterwards.
func (s *Subscription[E]) Close() {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()

	delete(s.f.subs, s)
	s.waiting = queue[E]{}
}

// item is an event with its Head.
type item[E any] struct {
	Head
	event  E
	origin Origin
}

// queue is a FIFO of at most MaxEvents events with at most MaxBytes of data in total, or of a
// single larger event. Before calling push, the caller must call pop until full returns false.
type queue[E any] struct {
	events []*item[E] // the oldest first
	bytes  int        // total size of the events' data
}

// full reports whether adding e would exceed a limit. An empty queue accepts any event.
func (q *queue[E]) full(e *item[E]) bool {
	return len(q.events) == MaxEvents || len(q.events) > 0 && q.bytes+e.Bytes > MaxBytes
}

func (q *queue[E]) push(e *item[E]) {
	q.events = append(q.events, e)
	q.bytes += e.Bytes
}

// pop removes the oldest event. The queue must not be empty.
func (q *queue[E]) pop() *item[E] {
	e := q.events[0]
	q.events[0] = nil // for the garbage collector
	q.events = q.events[1:]
	q.bytes -= e.Bytes
	return e
}
