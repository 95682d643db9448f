package membership

import (
	"testing"
	"testing/synctest"
)

func TestBroadcastsOfEqualLengthAreAllRetransmitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newLab(t).prepare(0, nil).mail
		sends := make(map[string]int)
		sendOne := func() {
			for _, b := range m.queue.GetBroadcasts(0, 1) {
				sends[string(b)]++
			}
		}

		m.broadcast([]byte("a"))
		sendOne()
		m.broadcast([]byte("b"))
		for range 2 * retransmitMult {
			sendOne()
		}

		if sends["a"] != retransmitMult || sends["b"] != retransmitMult {
			t.Errorf("transmissions = %v, want %d of a and of b", sends, retransmitMult)
		}
	})
}

func TestFullOutboxKeepsItsLimitAndItsPlaceholder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newLab(t).prepare(0, nil).mail
		for range 2 * maxOutbox {
			m.broadcast([]byte("a"))
		}

		if got := len(m.queue.GetBroadcasts(0, 2*maxOutbox)); got != maxOutbox {
			t.Errorf("%d broadcasts are sent, want %d", got, maxOutbox)
		}
		if got := m.queue.NumQueued(); got != maxOutbox+1 {
			t.Errorf("NumQueued = %d, want %d and the placeholder", got, maxOutbox)
		}
	})
}
