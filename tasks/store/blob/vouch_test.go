package blob

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
)

// The tests below store data that has the checksums of large(), but not its hash. So a download rejects the data if, and
// only if, it hashes it.

func forgeLarge(t *testing.T, n *node) {
	decay(t, n.Store, sum(large()), withSameChecksum(large(), spanBytes+100))
}

type hostConn struct {
	net.Conn
	host string
}

// trust makes the connections to the given hosts trusted ones.
func (l *lan) trust(hosts ...string) {
	bulk := l.client.Transport.(*Bulk)
	dial := bulk.Dial

	bulk.Dial = func(ctx context.Context, host string) (net.Conn, error) {
		conn, err := dial(ctx, host)
		return hostConn{conn, host}, err
	}
	bulk.Trusts = func(conn net.Conn) bool { return slices.Contains(hosts, conn.(hostConn).host) }
}

// neverVouch makes a node answer the requests that match as an older release does.
func (n *node) neverVouch(matches func(*http.Request) bool) {
	n.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if matches(r) {
			r.Header.Del(vouchHeader)
		}
		n.Store.ServeHTTP(w, r)
	}))
}

func TestOnlyTrustedSenderSparesTheHash(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(l *lan, master *node)
		want    error
	}{
		"trusted":   {func(l *lan, _ *node) { l.trust("master") }, nil},
		"untrusted": {func(l *lan, _ *node) { l.trust("other") }, ErrDamaged},
		"open pool": {func(*lan, *node) {}, ErrDamaged},
		"older release": {func(l *lan, master *node) {
			l.trust("master")
			master.neverVouch(func(*http.Request) bool { return true })
		}, ErrDamaged},
		"only the marks are vouched for": {func(l *lan, master *node) {
			l.trust("master")
			master.neverVouch(func(r *http.Request) bool { return r.URL.Path == Path+sum(large()) })
		}, ErrCorrupt},
		"a task has had the file": {func(l *lan, master *node) {
			l.trust("master")
			h, _ := master.Temp.Use(l.t.Context(), sum(large()))
			h.LinkTo(l.t.TempDir() + "/link")
			h.Close()
		}, ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			withMaster(t, func(t *testing.T, l *lan, master *node) {
				forgeLarge(t, master)
				c.prepare(l, master)

				h, err := l.fetch(t.Context(), l.node("worker"), master)()
				if err == nil {
					err = h.Verify()
				}
				if !errors.Is(err, c.want) {
					t.Errorf("Fetch and Verify = %v, want %v", err, c.want)
				}
			})
		})
	}
}

func TestDamageAtTrustedSenderIsNoticed(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		l.trust("master")
		decay(t, master.Store, sum(large()), make([]byte, len(large())))

		if _, err := l.fetch(t.Context(), l.node("worker"), master)(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("Fetch = %v, want ErrCorrupt", err)
		}
	})
}

func TestVouchedDownloadMovesToItsTask(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		l.trust("master")
		h := mustEnd(t, l.fetch(t.Context(), l.node("worker"), master))

		if moved, err := h.MoveTo(t.TempDir() + "/input"); !moved {
			t.Errorf("MoveTo = false, %v", err)
		}
	})
}

func TestTrustedChainHashesNothing(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		l.trust("master", "a", "b")
		forgeLarge(t, master)
		resume := master.pauseAt(spanBytes / 2)

		a, b, c := l.node("a"), l.node("b"), l.node("c")
		waits := []func() (*Held, error){
			l.fetch(t.Context(), a, master),
			l.fetch(t.Context(), b, master, a),
			l.fetch(t.Context(), c, master, b),
		}
		resume()

		for i, wait := range waits {
			if _, err := wait(); err != nil {
				t.Errorf("Fetch of node %d = %v", i, err)
			}
		}
		master.wantRequests(t, 0)
	})
}

func TestPeerThatHasNotVerifiedItsCopyDoesNotVouch(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		l.trust("master", "peer")
		forger, peer := l.node("forger"), l.node("peer")
		mustPut(t, forger.Store, large())
		forgeLarge(t, forger)
		if _, err := l.fetch(t.Context(), peer, forger)(); err != nil {
			t.Fatal(err)
		}

		mustEnd(t, l.fetch(t.Context(), l.node("worker"), master, peer))
	})
}

func TestForgeryDoesNotPassThroughTrustedPeer(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		l.trust("master", "good", "a")
		good, forger, a, b := l.node("good"), l.node("forger"), l.node("a"), l.node("b")
		mustPut(t, good.Store, large())
		mustPut(t, forger.Store, large())
		forgeLarge(t, forger)

		// Node a begins with a trusted source, and turns to the forger while b reads from it.
		ctx, fail := context.WithCancel(t.Context())
		good.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if ctx.Err() != nil {
				http.NotFound(w, r)
				return
			}
			r.Header.Del("Accept-Encoding")
			good.Store.ServeHTTP(&pausing{ResponseWriter: &breaking{w, spanBytes}, left: spanBytes, resumed: ctx.Done()}, r)
		}))

		waitA := l.fetch(t.Context(), a, master, good, forger)
		waitB := l.fetch(t.Context(), b, master, a)
		fail()
		synctest.Wait()

		mustEnd(t, waitA)
		mustEnd(t, waitB)
		if len(forger.ranges) != 1 || len(a.ranges) != 2 {
			t.Errorf("the forger got the requests %q and a got %q, want one and two", forger.ranges, a.ranges)
		}
	})
}
