package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/test/harness/suite"
)

var noData message.Data

func named(name string) Event { return Event{Event: name, Data: &noData} }

func large(name string, n int) Event {
	return Event{Event: name, Data: &noData, Member: &Member{Data: make(json.RawMessage, n)}}
}

// names reads n events.
func names(t *testing.T, s *Subscription, n int) (names []string, last uint64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for range n {
		e, err := s.Next(ctx)
		if err != nil {
			t.Fatalf("after %v: %v", names, err)
		}
		names, last = append(names, e.Event), e.Seq
	}
	return names, last
}

func want(t *testing.T, got []string, want ...string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("events are %v, want %v", got, want)
	}
	for i := range got {
		if got[i] != want[i] {
			t.Fatalf("events are %v, want %v", got, want)
		}
	}
}

func TestFeedResumes(t *testing.T) {
	f := NewFeed()
	f.Append(named("a"))
	s := f.Subscribe(f.Last())
	f.Append(named("b"))
	f.Append(named("c"))
	got, last := names(t, s, 2)
	want(t, got, "b", "c")
	if last != f.Last() {
		t.Errorf("last event has number %d, want %d", last, f.Last())
	}
	s.Close()
	f.Append(named("d"))
	got, _ = names(t, f.Subscribe(last), 1)
	want(t, got, "d")
	got, _ = names(t, f.Subscribe(0), 4)
	want(t, got, "a", "b", "c", "d")
}

func TestResumeAfterForgottenEvents(t *testing.T) {
	f := NewFeed()
	before := f.Last()
	f.Append(named("first"))
	for range FeedEvents + 6 {
		f.Append(named("more"))
	}
	for name, c := range map[string]struct {
		after    uint64
		patterns []message.Pattern
		missed   uint64
	}{
		"all forgotten":          {before, nil, 7},
		"some forgotten":         {before + 4, nil, 3},
		"the last one forgotten": {before + 6, nil, 1},
		"with a pattern":         {before, []message.Pattern{"more"}, 0},
		"number too large":       {f.Last() + 1000, nil, 0},
		"number before restart":  {1, nil, 0},
		"largest number":         {1<<64 - 1, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := f.Subscribe(c.after, c.patterns...)
			e, err := s.Next(t.Context())
			if err != nil || e.Event != EventMissed || e.Missed != c.missed || e.Time.IsZero() {
				t.Errorf("the first event is %+v, %v; want missed, %d", e, err, c.missed)
			}
			next, err := s.Next(t.Context())
			if err != nil || next.Event != "more" || next.Seq != before+8 {
				t.Errorf("the second event is %+v, %v; want number %d", next, err, before+8)
			}
			if again, err := f.Subscribe(e.Seq).Next(t.Context()); err != nil || again.Seq != next.Seq {
				t.Errorf("Next after resuming at the missed event = %+v, %v; want number %d", again, err, next.Seq)
			}
		})
	}
	for name, after := range map[string]uint64{"all remembered events": 0, "the oldest remembered event": before + 7} {
		if e, err := f.Subscribe(after).Next(t.Context()); err != nil || e.Event != "more" || e.Seq != before+8 {
			t.Errorf("%s: Next = %+v, %v; want number %d", name, e, err, before+8)
		}
	}
}

func TestNumbersGrowAcrossRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := NewFeed()
		for range 100 {
			old.Append(named("x"))
		}
		time.Sleep(time.Second)
		f := NewFeed()
		f.Append(named("new"))
		got, _ := names(t, f.Subscribe(old.Last()), 2)
		want(t, got, EventMissed, "new")
	})
}

// TestFilteredSubscription checks that events that do not match take no room in the queue.
func TestFilteredSubscription(t *testing.T) {
	f := NewFeed()
	f.Append(named("chat.before"))
	f.Append(named("task"))
	late := f.Subscribe(f.Last(), "chat.*", "build.**")
	early := f.Subscribe(0, "chat.*")
	for range 3 * FeedEvents {
		f.Append(named("task"))
	}
	for _, e := range []string{"chat.a", "chat", "chat.a.b", "build.x.y", EventMissed} {
		f.Append(named(e))
	}
	f.Close()
	for name, c := range map[string]struct {
		s    *Subscription
		want []string
	}{
		"two patterns": {late, []string{"chat.a", "build.x.y", EventMissed}},
		"one pattern":  {early, []string{"chat.before", "chat.a", EventMissed}},
	} {
		t.Run(name, func(t *testing.T) {
			got, last := names(t, c.s, len(c.want))
			want(t, got, c.want...)
			if last != f.Last() {
				t.Errorf("the last one has number %d, want %d: numbers are those without a filter", last, f.Last())
			}
			if e, err := c.s.Next(t.Context()); err != ErrFeedClosed {
				t.Errorf("Next = %+v, %v; want ErrFeedClosed", e, err)
			}
		})
	}
}

func TestSlowSubscriberLosesOldest(t *testing.T) {
	f := NewFeed()
	s := f.Subscribe(f.Last(), "x")
	other := f.Subscribe(f.Last(), "y")
	begin := f.Last()
	add := func(n int) {
		for range n {
			f.Append(named("x"))
		}
	}
	next := func(event string, seq, missed uint64) {
		t.Helper()
		e, err := s.Next(t.Context())
		if err != nil || e.Event != event || e.Seq != begin+seq || e.Missed != missed {
			t.Fatalf("Next = %s %d, missed %d, %v; want %s %d, missed %d", e.Event, e.Seq-begin, e.Missed, err, event, seq, missed)
		}
	}
	f.Append(named("y")) // 1
	add(FeedEvents)      // 2 to 1001
	next("x", 2, 0)      // just in time
	add(1)
	next("x", 3, 0)
	add(3) // two too many
	next(EventMissed, 5, 2)
	next("x", 6, 0)
	add(FeedEvents)
	add(FeedEvents)
	next(EventMissed, f.Last()-begin-FeedEvents, 2*FeedEvents-1)
	for i := range uint64(FeedEvents) {
		next("x", f.Last()-begin-FeedEvents+1+i, 0)
	}
	if e, err := other.Next(t.Context()); err != nil || e.Event != "y" {
		t.Errorf("Next of another subscriber = %+v, %v; want y", e, err)
	}
}

func TestQueuedBytesAreBounded(t *testing.T) {
	f := NewFeed()
	s := f.Subscribe(f.Last())
	for range 10 {
		f.Append(large("large", FeedBytes/4))
	}
	for name, s := range map[string]*Subscription{"slow": s, "resumed": f.Subscribe(f.Last() - 10)} {
		if e, err := s.Next(t.Context()); err != nil || e.Event != EventMissed || e.Missed != 6 {
			t.Errorf("%s subscriber: Next = %s, missed %d, %v; want missed 6", name, e.Event, e.Missed, err)
		}
		if got, last := names(t, s, 4); last != f.Last() {
			t.Errorf("%s subscriber reads %v up to %d, want %d", name, got, last, f.Last())
		}
	}
	f.Append(named("small"))
	f.Append(large("large", FeedBytes+1)) // fits an empty queue
	f.Append(large("large", 2))
	if e, err := s.Next(t.Context()); err != nil || e.Missed != 2 {
		t.Errorf("Next = missed %d, %v; want 2", e.Missed, err)
	}
	got, _ := names(t, s, 1)
	want(t, got, "large")
}

// TestAppendDoesNotWaitForReaders appends 10,000 events a second while a subscriber reads nothing:
// Append takes no time, memory stays bounded, and the subscriber learns how many events it lost.
func TestAppendDoesNotWaitForReaders(t *testing.T) {
	const events, bytes = 30_000, 4 << 10
	synctest.Test(t, func(t *testing.T) {
		f := NewFeed()
		s := f.Subscribe(f.Last(), "flood")
		heap := func() uint64 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			return m.HeapAlloc
		}
		before := heap()
		begin := time.Now()
		for range events {
			f.Append(large("flood", bytes))
			time.Sleep(100 * time.Microsecond)
		}
		if took := time.Since(begin); took != events*100*time.Microsecond {
			t.Errorf("%d events took %s", events, took)
		}
		if after := heap(); after > before+3*FeedBytes { // they carried 120 MB
			t.Errorf("the heap has grown by %d MiB, want at most %d", (after-before)>>20, 3*FeedBytes>>20)
		}
		e, err := s.Next(t.Context())
		if err != nil || e.Event != EventMissed || e.Missed != events-FeedEvents {
			t.Errorf("Next = %s, missed %d, %v; want missed %d", e.Event, e.Missed, err, events-FeedEvents)
		}
		if _, last := names(t, s, FeedEvents); last != f.Last() {
			t.Errorf("the subscriber reads up to %d, want %d", last, f.Last())
		}
	})
}

func TestAppendAllocatesOnce(t *testing.T) {
	suite.LimitsAllocations(t)

	f := NewFeed()
	subs := make([]*Subscription, 8)
	for i := range subs {
		subs[i] = f.Subscribe(f.Last(), "x.*")
	}
	for range 3 * FeedEvents {
		f.Append(named("x.y"))
	}
	if n := testing.AllocsPerRun(1000, func() { f.Append(named("x.y")) }); n > 1 {
		t.Errorf("Append allocates %v times, want once", n)
	}
}

func TestCloseEndsSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := NewFeed()
		s := f.Subscribe(f.Last())
		f.Append(named("last"))
		var wg sync.WaitGroup
		wg.Go(func() {
			if e, err := s.Next(t.Context()); err != nil || e.Event != "last" {
				t.Errorf("Next = %+v, %v; want the last event", e, err)
			}
			if _, err := s.Next(t.Context()); !errors.Is(err, ErrFeedClosed) {
				t.Errorf("Next = %v, want ErrFeedClosed", err)
			}
		})
		synctest.Wait()
		f.Close()
		f.Close()
		f.Append(named("too late"))
		wg.Wait()
	})
}

func TestNextWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := NewFeed()
		s := f.Subscribe(f.Last())
		errIdle := errors.New("idle")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, errIdle)
		defer cancel()
		if _, err := s.Next(ctx); err != errIdle {
			t.Errorf("Next = %v, want the cause of its context", err)
		}
		time.AfterFunc(time.Hour, func() { f.Append(named("x")) })
		if e, err := s.Next(t.Context()); err != nil || e.Event != "x" || !e.Time.Equal(time.Now()) {
			t.Errorf("Next = %+v, %v; want x, now", e, err)
		}
	})
}

func TestConcurrentAppendKeepsOrder(t *testing.T) {
	f := NewFeed()
	s, next := f.Subscribe(f.Last()), f.Last()+1
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range FeedEvents / 4 {
				f.Append(named("x"))
			}
		})
	}
	for range FeedEvents {
		e, err := s.Next(t.Context())
		if err != nil || e.Seq != next {
			t.Fatalf("event %+v, %v; want number %d", e, err, next)
		}
		next++
	}
	wg.Wait()
}

// BenchmarkAppend measures Append with full queues: no subscriber reads, so each event
// replaces the oldest one.
func BenchmarkAppend(b *testing.B) {
	for _, n := range []int{0, 1, 64} {
		for _, pattern := range []message.Pattern{"chat.*", "task"} {
			b.Run(fmt.Sprintf("subscribers=%d/pattern=%s", n, pattern), func(b *testing.B) {
				f := NewFeed()
				for range n {
					f.Subscribe(f.Last(), pattern)
				}
				b.ReportAllocs()
				for b.Loop() {
					f.Append(named("task"))
				}
			})
		}
	}
}

func TestLostMissedEventKeepsItsCount(t *testing.T) {
	for _, c := range []struct {
		name         string
		missed, want uint64
	}{{"known number", 7, 7 + 3}, {"unknown number", 0, 0}} {
		f := NewFeed()
		s := f.Subscribe(f.Last(), "a")
		f.Append(Event{Event: EventMissed, Missed: c.missed})
		for range FeedEvents + 3 {
			f.Append(named("a"))
		}
		if e, err := s.Next(t.Context()); err != nil || e.Event != EventMissed || e.Missed != c.want {
			t.Errorf("%s: Next after losing it and 3 events = %s, missed %d, %v; want missed %d", c.name, e.Event, e.Missed, err, c.want)
		}
	}
}

func TestUnlistedEventsNeedAPattern(t *testing.T) {
	f := NewFeed()
	if f.Wants("task") {
		t.Error("Wants(task) without subscribers = true, want false")
	}
	all := f.Subscribe(f.Last())
	defer all.Close()
	if !f.Wants("task") || f.Wants(EventReceived) || f.Wants(EventComplete) {
		t.Error("a subscriber without patterns wants an unlisted event, or not task; want only task")
	}
	one := f.Subscribe(f.Last(), EventReceived)
	if !f.Wants(EventReceived) || f.Wants(EventComplete) {
		t.Error("a subscriber with the pattern EventReceived does not want it, or wants EventComplete too")
	}
	f.Append(named(EventReceived))
	f.Append(named("task"))
	if e, err := all.Next(t.Context()); err != nil || e.Event != "task" {
		t.Errorf("Next without patterns = %s, %v; want task", e.Event, err)
	}
	if e, err := one.Next(t.Context()); err != nil || e.Event != EventReceived {
		t.Errorf("Next with the pattern EventReceived = %s, %v; want unlisted", e.Event, err)
	}
	one.Close()
	if f.Wants(EventReceived) {
		t.Error("Wants(EventReceived) after its only subscriber has closed = true, want false")
	}
}

// TestMemberCountsAsBytes checks that the size of an event includes the data and facts of its member.
// The sizes limit how many events a Feed keeps.
func TestMemberCountsAsBytes(t *testing.T) {
	f := NewFeed()
	f.Append(Event{Event: "first"})
	for range 3 {
		f.Append(Event{Event: "update", Member: &Member{Data: make(json.RawMessage, FeedBytes/4), Facts: make(json.RawMessage, FeedBytes/4)}})
	}
	if e, err := f.Subscribe(f.Last() - 3).Next(t.Context()); err != nil || e.Event != EventMissed || e.Missed != 1 {
		t.Errorf("Next = %s, missed %d, %v; want missed 1", e.Event, e.Missed, err)
	}
}
