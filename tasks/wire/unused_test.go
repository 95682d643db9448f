package wire

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// star links n1 to some further nodes, n2 and on. n1 needs the links for which needed returns true.
func (b *cluster) star(others int, needed func(node string) bool) (links []*Link) {
	b.t.Helper()
	center := b.add("n1", func(c *Config) { c.Needed = needed })

	for i := range others {
		node := fmt.Sprint("n", i+2)
		b.add(node, nil)
		if _, err := center.Connect(b.t.Context(), node); err != nil {
			b.t.Fatal(err)
		}
		synctest.Wait()
		links = append(links, b.hubs[node].Get("n1"))
	}
	return links
}

func TestUnusedLinksCloseUntilFewAreLeft(t *testing.T) {
	inCluster(t, func(t *testing.T, b *cluster) {
		links := b.star(keptLinks+4, func(string) bool { return false })

		time.Sleep(unusedAfter - time.Second)
		if n := b.hubs["n1"].Stats().Links; n != len(links) {
			t.Errorf("%d links before their time is over, want %d", n, len(links))
		}

		time.Sleep(2 * unusedAfter)
		if n := b.hubs["n1"].Stats().Links; n != keptLinks {
			t.Errorf("%d unused links, want %d", n, keptLinks)
		}
		for _, l := range links {
			if err := l.Err(); errors.Is(err, ErrPeerClosed) {
				t.Errorf("a link ends with %q, which a master takes for a stopped agent", err)
			}
		}
	})
}

func TestNeededAndUsedLinksStay(t *testing.T) {
	inCluster(t, func(t *testing.T, b *cluster) {
		const quiet = "n2"
		links := b.star(keptLinks+4, func(node string) bool { return node == quiet })
		busy, unused := links[1:len(links)-1], links[len(links)-1]

		for range 5 {
			time.Sleep(unusedAfter / 2)
			for _, l := range busy {
				l.SendOffer(&Offer{Key: testKey(1)})
			}
		}

		if n := b.hubs["n1"].Stats().Links; n != len(links)-1 || unused.Err() == nil {
			t.Errorf("%d of %d links are up, the unused one has the error %v; want that only this one is closed", n, len(links), unused.Err())
		}
	})
}
