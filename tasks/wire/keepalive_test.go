package wire

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleLinkTicksOnlyForItsPings(t *testing.T) {
	inCluster(t, func(t *testing.T, b *cluster) {
		one, _ := b.pair()
		time.Sleep(time.Minute)
		synctest.Wait()

		if one.pause != time.Second {
			t.Errorf("an idle link ticks after %v, want 1s", one.pause)
		}
	})
}

func TestFirstLinksPingOnTheBeat(t *testing.T) {
	inCluster(t, func(t *testing.T, b *cluster) {
		start := time.Now()
		untilBeat := func(d time.Duration) time.Duration { return d - time.Since(start)%d }
		h := b.add("n1", func(c *Config) { c.UntilBeat = untilBeat })

		var others []*Hub
		for i := range maxLinksOnBeat + 2 {
			time.Sleep(10 * time.Millisecond)
			node := fmt.Sprint("n", i+2)
			others = append(others, b.add(node, nil))
			if _, err := h.Connect(t.Context(), node); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(untilBeat(time.Minute))
		synctest.Wait()

		for i, other := range others {
			age := time.Since(other.Get("n1").LastHeard())
			if got, want := age == 0, i < maxLinksOnBeat; got != want {
				t.Errorf("link %d pings on the beat: %v, want %v", i, got, want)
			}
		}
	})
}
