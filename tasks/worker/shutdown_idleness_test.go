package worker

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

func TestDrainIfIdleYieldsToAnAcceptedOffer(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("m")
		before := time.Now()
		wantDrain := func(since time.Time, want bool, when string) {
			t.Helper()
			if got := r.w.DrainIfIdle(since); got != want {
				t.Fatalf("DrainIfIdle %s = %v, want %v", when, got, want)
			}
		}

		offer(l, "m", 1, withTerms(wire.Terms{}))
		expect(t, h, "started 1")
		wantDrain(time.Now(), false, "during an attempt")

		l.SendCancel(key("m", 1), tasks.StopCancel)
		expect(t, h, "result 1 cancelled")
		wantDrain(time.Now(), false, "before the ack")

		l.SendAck(key("m", 1), 1<<20)
		time.Sleep(time.Second)
		wantDrain(before, false, "with a time before the attempt")
		wantDrain(time.Now(), true, "after the ack")

		offer(l, "m", 2, withTerms(wire.Terms{}))
		expect(t, h, "reject 2 draining")
	})
}
