package bus

import (
	"fmt"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
)

// missEvent fills the network up to a large pool, and lets a send an event whose heads no node receives.
func missEvent(t *testing.T, w *network, a *node) (others []*node) {
	for i := range maxGreets + 1 {
		others = append(others, w.add(t, fmt.Sprint("n", i)))
	}

	w.set(func() { w.deaf = true })
	if err := a.SendAll(t.Context(), "x", message.Data{}); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Minute)
	w.set(func() { w.deaf = false })
	return others
}

func TestOnlyTheNewcomerOfALargePoolGetsTheHeadAgain(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		others := missEvent(t, w, a)

		a.Greet(b.id)
		time.Sleep(time.Minute)
		if got := names(b.events()); got != "x " {
			t.Errorf("the newcomer got %q, want x", got)
		}
		if got := names(others[0].events()); got != "" {
			t.Errorf("another node got %q, want that no head reaches it", got)
		}
	})
}

func TestManyNewcomersGetTheHeadByGossip(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, _ *node) {
		others := missEvent(t, w, a)

		for _, n := range others {
			a.Greet(n.id)
		}
		time.Sleep(time.Minute)
		for _, n := range others {
			if got := names(n.events()); got != "x " {
				t.Errorf("%s got %q, want x", n.id, got)
			}
		}
	})
}
