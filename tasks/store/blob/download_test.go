package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// restart replaces the store of a node by a new one in the same directory.
func (n *node) restart(t *testing.T) {
	n.Close()
	n.Store = mustOpen(t, n.dir)
	n.serve(n.Store)
}

// interrupt fetches two chunks of large() into a new node.
func interrupt(t *testing.T, l *lan, master *node) *node {
	n := l.node("worker")
	defer master.pauseAt(2 * spanBytes)()
	ctx, stop := context.WithCancel(t.Context())
	wait := l.fetch(ctx, n, master)
	stop()
	if _, err := wait(); !errors.Is(err, context.Canceled) {
		t.Fatalf("Fetch = %v, want canceled", err)
	}
	return n
}

func TestFetchContinuesAtTheLastGoodChunk(t *testing.T) {
	for _, c := range []struct {
		name      string
		meanwhile func(*testing.T, *node)
		from      int
	}{
		{"at once", func(*testing.T, *node) {}, 2 * spanBytes},
		{"after a restart", func(t *testing.T, n *node) { n.restart(t) }, 2 * spanBytes},
		{"after a crash that damaged the file", func(t *testing.T, n *node) {
			spoil(t, onlyFile(t, n.Store), spanBytes+1)
			n.restart(t)
		}, spanBytes},
		{"not after Grace", func(t *testing.T, n *node) {
			n.restart(t)
			time.Sleep(Grace + time.Second)
		}, 0},
		{"not after the space was needed", func(t *testing.T, n *node) {
			if freed := n.Disk.Shrink(1); freed != 2*spanBytes {
				t.Errorf("Shrink = %d, want the two chunks", freed)
			}
		}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			withMaster(t, func(t *testing.T, l *lan, master *node) {
				worker := interrupt(t, l, master)
				if hashes := worker.Replica.Hashes(); len(hashes) > 0 {
					t.Errorf("Hashes = %q, want no incomplete blob", hashes)
				}
				c.meanwhile(t, worker)
				mustEnd(t, l.fetch(t.Context(), worker, master))
				master.wantRequests(t, 0, c.from)
				if n := files(t, worker.Store); n != 1 {
					t.Errorf("%d files, want only the blob", n)
				}
			})
		})
	}
}

func TestFetchWaitsForARestartOfTheSender(t *testing.T) {
	for down, succeeds := range map[time.Duration]bool{fetchIdle - 5*time.Second: true, fetchIdle + 5*time.Second: false} {
		t.Run(down.String(), func(t *testing.T) {
			withMaster(t, func(t *testing.T, l *lan, master *node) {
				master.serve(&flaky{Handler: master.Store, after: spanBytes + pieceBytes})
				wait := l.fetch(t.Context(), l.node("worker"), master)
				master.serve(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
				time.Sleep(down)
				master.restart(t)
				if succeeds {
					mustEnd(t, wait)
				} else if _, err := wait(); err == nil || !strings.Contains(err.Error(), "gave up at") {
					t.Errorf("Fetch = %v, want it to give up", err)
				}
			})
		})
	}
}

func TestReceiveContinuesAfterARestart(t *testing.T) {
	for damaged, from := range map[bool]int{false: 2 * spanBytes, true: spanBytes} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			master, worker := l.node("master"), l.node("worker")
			url, size := worker.url(mustStage(t, worker.Store, filepath.Join(t.TempDir(), "f"), large())), int64(len(large()))
			resume := worker.pauseAt(2 * spanBytes)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := master.receive(ctx, l.client, url, size); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("Receive = %v, want a timeout", err)
			}
			if resume(); damaged {
				spoil(t, onlyFile(t, master.Store), spanBytes)
			}
			master.restart(t)
			if hash, err := master.receive(t.Context(), l.client, url, size); err != nil || hash != sum(large()) {
				t.Fatalf("Receive = %s, %v, want %s", hash, err, sum(large()))
			}
			mustHave(t, master.Store, large())
			worker.wantRequests(t, 0, from)
		})
	}
}

func TestEndlessMarksAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		master := l.node("master")
		master.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.CopyN(w, endless{}, 2*maxMarksBytes) }))
		_, err := l.node("worker").fetchFrom(t.Context(), l.client, master.url(sum(nil)), sum(nil), 1<<62, nil)
		if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), fmt.Sprint("got ", maxMarksBytes)) {
			t.Errorf("Fetch = %v, want ErrCorrupt after %d bytes", err, maxMarksBytes)
		}
	})
}
