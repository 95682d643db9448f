package blob

import (
	"bytes"
	"context"
	"fmt"
	"hash"
	"net/http"
	"slices"
	"testing"
	"time"
)

func TestSilentPeerIsBypassedAndItsDataIsKept(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		peer := l.node("peer")
		mustPut(t, peer.Store, large())
		peer.pauseAt(spanBytes + pieceBytes)

		began := time.Now()
		mustEnd(t, l.fetch(t.Context(), l.node("worker"), master, peer))
		if took := time.Since(began); took > time.Second {
			t.Errorf("Fetch took %v", took)
		}
		if want := fmt.Sprintf("bytes=%d-", spanBytes+pieceBytes); !slices.Contains(master.ranges, want) {
			t.Errorf("the sender was asked for the ranges %q, want %q", master.ranges, want)
		}
	})
}

func TestWrongSmallBlobOfAPeerIsReplaced(t *testing.T) {
	small := noise(minSharedBytes)
	wrong := bytes.Clone(small)
	wrong[0]++

	for name, sent := range map[string]int{"it sends all": len(wrong), "it is bypassed": len(wrong) / 2} {
		t.Run(name, func(t *testing.T) {
			withMaster(t, func(t *testing.T, l *lan, master *node) {
				hash := mustPut(t, master.Store, small)
				master.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Header.Get(PeersHeader) != "" {
						w.WriteHeader(http.StatusMultipleChoices)
						return
					}
					master.Store.ServeHTTP(w, r)
				}))

				peer := l.node("peer")
				peer.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					w.Write(wrong[:sent])
					if sent < len(wrong) {
						w.(http.Flusher).Flush()
						<-r.Context().Done()
					}
				}))

				worker := l.node("worker")
				report := func(context.Context, int64) []string { return []string{peer.url(hash)} }
				h, err := worker.fetchFrom(t.Context(), l.client, master.url(hash), hash, int64(len(small)), report)
				if err != nil {
					t.Fatalf("Fetch = %v", err)
				}
				defer h.Close()

				mustHave(t, worker.Store, small)
				peer.wantRequests(t, 0)
			})
		})
	}
}

func TestSlowReceiverStaysWithItsPeer(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		peer := l.node("peer")
		hash := mustPut(t, peer.Store, large())
		size := int64(len(large()))

		request := requestIn(Kin{}, l.client, master.url(hash), hash, size)
		d, err := l.node("worker").beginDownload(&request)
		if err != nil {
			t.Fatal(err)
		}
		defer d.discard()

		d.sums.sha = slowHash{d.sums.sha}
		d.offer(&transfer{size: size, grown: make(chan struct{})})
		if err := d.receiveWhole(t.Context(), []string{peer.url(hash)}); err != nil {
			t.Fatalf("the download has failed: %v", err)
		}
		if len(master.ranges) > 0 {
			t.Errorf("the sender was asked for the ranges %q, want none", master.ranges)
		}
	})
}

// slowHash takes a second for each megabyte. It cannot be rewound.
type slowHash struct{ hash.Hash }

func (h slowHash) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(len(b)) * time.Microsecond)
	return h.Hash.Write(b)
}

func (h slowHash) Clone() (hash.Cloner, error) { return h, nil }
