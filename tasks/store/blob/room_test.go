package blob

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"
)

func TestWithdrawnBlobIsRemovedWithItsLastHold(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	b := noise(100)
	mustPut(t, s, b)
	mustPut(t, s, b) // another client
	if err := s.Hold(sum(b)); err != nil {
		t.Fatal(err)
	}
	s.Withdraw(sum(b))
	s.Release(sum(b))
	mustHave(t, s, b) // the other client may still use it
	if err := s.Hold(sum(b)); err != nil {
		t.Fatal(err)
	}
	s.Withdraw(sum(b))
	s.Withdraw(sum(b)) // more often than Put
	mustHave(t, s, b)
	s.Release(sum(b))
	if n := files(t, s); n != 0 {
		t.Errorf("%d files are left, want none", n)
	}
	s.Withdraw(sum(b))
}

func TestDiscardRemovesABlobUnlessOthersNeedIt(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, dir)
		defer s.Close()
		take := func(b []byte) {
			t.Helper()
			if hash, _, err := s.Put(t.Context(), bytes.NewReader(b), 1000, PutOptions{Keep: WhileHeld}); err != nil || hash != sum(b) {
				t.Fatalf("Take = %s, %v", hash, err)
			}
		}
		alone, twice, put := noise(1), noise(2), noise(3)
		for _, b := range [][]byte{alone, twice, twice, put} {
			take(b)
		}
		mustPut(t, s, put)
		for _, b := range [][]byte{alone, twice, put} {
			s.Discard(sum(b))
		}
		if got := s.Stats(); got != (Stats{Blobs: 2, Bytes: 5, Held: 1}) {
			t.Errorf("Stats = %+v, want the one that is held and the one that was put", got)
		}
		s.Discard(sum(twice))
		time.Sleep(2 * Grace)
		synctest.Wait()
		if n := files(t, s); n != 0 {
			t.Errorf("%d files are left, want none", n)
		}
	})
}

func TestShrinkRemovesTheLeastRecentlyUsedBlobs(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	all := [][]byte{noise(4096), noise(8192), noise(12288)}
	for _, b := range all {
		in, err := s.begin("")
		if err == nil {
			err = in.copy(t.Context(), bytes.NewReader(b), int64(len(b)))
		}
		if err == nil {
			_, err = in.commit(sum(b), &entry{cached: true, verified: true})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Hold(sum(all[0])); err != nil {
		t.Fatal(err)
	}
	if freed := s.Disk.Shrink(1); freed != 8192 {
		t.Errorf("Shrink(1) = %d, want the 8192 bytes of the oldest that nobody holds", freed)
	}
	s.Disk.Settle()
	if n := files(t, s); n != 2 {
		t.Errorf("%d files are left, want 2", n)
	}
	if freed := s.Disk.Shrink(1 << 30); freed != 12288 {
		t.Errorf("Shrink of all = %d, want 12288", freed)
	}
	mustHave(t, s, all[0])
}
