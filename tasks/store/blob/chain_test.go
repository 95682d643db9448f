package blob

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// uplink limits and counts the answers of a node.
type uplink struct {
	speed int64 // of each answer, in bytes a second
	sent  atomic.Int64
}

func (n *node) limit(speed int64) *uplink {
	u := &uplink{speed: speed}
	n.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		n.Store.ServeHTTP(limitedAnswer{w, u}, r)
	}))
	return u
}

type limitedAnswer struct {
	http.ResponseWriter
	link *uplink
}

func (a limitedAnswer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a limitedAnswer) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, 32<<10) {
		time.Sleep(time.Duration(int64(len(piece)) * int64(time.Second) / a.link.speed))
		n, err := a.ResponseWriter.Write(piece)
		a.link.sent.Add(int64(n))
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// addedBytes is what large() has more than its earlier version, in two places.
const addedBytes = 2 << 20

// withEarlierVersion returns a node that has fetched an earlier version of large() from the master, over a slow link.
func (l *lan) withEarlierVersion(name string, master *node) *node {
	n := l.node(name)
	n.loadBases(CachedBases)

	old := slices.Concat(large()[addedBytes/2:spanBytes], large()[spanBytes+addedBytes/2:])
	newMeteredLink(l.t).fetch(l.t, n.Store, master.name, old)
	return n
}

func TestChainPassesOnOnlyTheMissingParts(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		a := l.withEarlierVersion("a", master)
		b := l.withEarlierVersion("b", master)
		c := l.withEarlierVersion("c", master)
		links := map[string]*uplink{"master": master.limit(5e6), "a": a.limit(100e6), "b": b.limit(100e6)}

		began := time.Now()
		first := l.fetch(t.Context(), a, master)
		second := l.fetch(t.Context(), b, master, a)
		third := l.fetch(t.Context(), c, master, b, a)
		mustEnd(t, first)
		alone := time.Since(began)
		mustEnd(t, second)
		mustEnd(t, third)

		if took := time.Since(began); took > alone*5/4 {
			t.Errorf("the chain took %v, and its first node %v", took, alone)
		}
		for name, link := range links {
			if sent := link.sent.Load(); sent < addedBytes || sent > addedBytes*5/4 {
				t.Errorf("%s sent %d bytes, want about %d", name, sent, addedBytes)
			}
		}
	})
}

func TestMissingPartsBypassABadPeer(t *testing.T) {
	for name, fault := range map[string]func(*node){
		"it is slow":    func(n *node) { n.limit(100e3) },
		"it is older":   func(n *node) { n.serve(http.NotFoundHandler()) },
		"it has forged": func(n *node) { n.serve(http.HandlerFunc(sendZeros)) },
	} {
		t.Run(name, func(t *testing.T) {
			withMaster(t, func(t *testing.T, l *lan, master *node) {
				worker := l.withEarlierVersion("worker", master)
				link := master.limit(100e6)
				peer := l.node("peer")
				mustPut(t, peer.Store, large())
				fault(peer)

				began := time.Now()
				mustEnd(t, l.fetch(t.Context(), worker, master, peer))
				if took := time.Since(began); took > 3*time.Second {
					t.Errorf("Fetch took %v", took)
				}

				time.Sleep(time.Second) // the answer of the peer ends
				if sent := link.sent.Load(); sent > 2*addedBytes {
					t.Errorf("the sender sent %d bytes, although only %d were missing", sent, addedBytes)
				}
			})
		})
	}
}

func sendZeros(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, len(large()))) }
