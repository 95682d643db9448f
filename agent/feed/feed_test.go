package feed

import "testing"

// The other tests of a Feed are in package api, with the events of the agent.

func TestIdleSubscriptionIsSmall(t *testing.T) {
	f := New(func(h *Head) Head { return *h }, func(e *Head, h Head) { *e = h })
	for range MaxEvents {
		f.Append(Head{Name: "x"})
	}
	s := f.Subscribe(f.Last())
	f.Append(Head{Name: "x"})
	if e, err := s.Next(t.Context()); err != nil || e.Seq != f.Last() {
		t.Fatalf("Next = %+v, %v; want event %d", e, err, f.Last())
	}
	if n := cap(s.waiting.events); n > 8 {
		t.Errorf("the queue of a fast subscriber has room for %d events, want at most 8", n)
	}
	f.Append(Head{Name: "x"})
	s.Close()
	f.Append(Head{Name: "x"})
	if n := len(s.waiting.events); n != 0 || len(f.subs) != 0 {
		t.Errorf("%d events wait for a closed subscription, want 0", n)
	}
}
