package blob

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

// keepUnhashed returns the name of a new blob.
func keepUnhashed(t *testing.T, s *Store, data []byte) string {
	t.Helper()
	name := NewUnhashedName()
	if err := s.Temp.KeepUnhashed(name, bytes.NewReader(data), int64(len(data))); err != nil {
		t.Fatalf("KeepUnhashed = %v", err)
	}
	return name
}

func wantUnhashed(t *testing.T, s *Store, name string, want []byte) {
	t.Helper()
	f, _, err := s.Get(name)
	if err != nil {
		t.Fatalf("Get = %v", err)
	}
	defer f.Close()

	if got, _ := io.ReadAll(f); !IsUnhashed(name) || !bytes.Equal(got, want) {
		t.Errorf("%s has %d bytes, want an unhashed name for the %d that were sent", name, len(got), len(want))
	}
}

func TestUnhashedBlobIsComparedWithItsChecksums(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, holder *node) {
		data := noise(minSharedBytes)
		name := keepUnhashed(t, holder.Store, data)

		worker := l.node("worker")
		h, err := worker.fetchFrom(t.Context(), l.client, holder.url(name), name, minSharedBytes, nil)
		if err != nil {
			t.Fatalf("Fetch = %v", err)
		}
		defer h.Close()
		wantUnhashed(t, worker.Store, name, data)

		holder.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, marksPath) {
				holder.Store.ServeHTTP(w, r)
			} else {
				w.Write(make([]byte, minSharedBytes))
			}
		}))
		if _, err := l.node("other").fetchFrom(t.Context(), l.client, holder.url(name), name, minSharedBytes, nil); !errors.Is(err, ErrCorrupt) {
			t.Errorf("Fetch of other bytes = %v, want ErrCorrupt", err)
		}
	})
}

func TestIncompleteUnhashedBlobIsNotStored(t *testing.T) {
	withMaster(t, func(t *testing.T, _ *lan, holder *node) {
		name := NewUnhashedName()
		if err := holder.Temp.KeepUnhashed(name, strings.NewReader("half"), 8); err == nil || holder.Has(name) {
			t.Errorf("KeepUnhashed = %v, and Has = %t; want an error and no blob", err, holder.Has(name))
		}
	})
}

func TestOnlyReceivedUnhashedBlobOutlastsRestart(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		worker := l.node("worker")
		staged, size, err := worker.StageBytes(large())
		if err != nil {
			t.Fatal(err)
		}

		received, err := master.receiveIn(t.Context(), Wishes{IsValue: true, SkipsHash: true}, l.client, worker.url(staged), size)
		if err != nil {
			t.Fatalf("Receive = %v", err)
		}
		kept := keepUnhashed(t, master.Store, noise(100))
		master.Store.Close()

		next, err := openWithCache(master.dir, 1<<30)
		if err != nil {
			t.Fatal(err)
		}
		defer next.Close()

		wantUnhashed(t, next, received, large())
		if next.Has(kept) {
			t.Error("the store still has a blob of KeepUnhashed, which it cannot check")
		}
	})
}

func TestPutThatSkipsTheHashSurvivesARestart(t *testing.T) {
	dir := t.TempDir()
	data := noise(100_000)

	first := mustOpen(t, dir)
	name, _, err := first.Put(t.Context(), bytes.NewReader(data), 1<<20, PutOptions{Keep: WhileHeld, SkipsHash: true})
	if err != nil || !IsUnhashed(name) {
		t.Fatalf("Put = %q, %v, want a name without a hash", name, err)
	}
	first.Close()

	f, _, err := mustOpen(t, dir).Get(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if got, err := io.ReadAll(f); !bytes.Equal(got, data) {
		t.Errorf("the next store has %d other bytes, %v", len(got), err)
	}
}
