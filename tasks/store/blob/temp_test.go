package blob

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// storeWithTemp returns a store that has taken a file with the text "part".
func storeWithTemp(t *testing.T) (s *Store, hash string) {
	t.Helper()
	s, err := openWithCache(t.TempDir(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })

	path := filepath.Join(t.TempDir(), "part")
	if err := os.WriteFile(path, []byte("part"), 0o400); err != nil {
		t.Fatal(err)
	}
	if hash, _, err = s.Temp.Keep(t.Context(), path); err != nil {
		t.Fatal(err)
	}
	return s, hash
}

func TestTempBlobOutlastsAPutOfTheSameBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hash := storeWithTemp(t)
		if _, _, err := s.Put(t.Context(), strings.NewReader("part"), 4, PutOptions{}); err != nil {
			t.Fatal(err)
		}

		time.Sleep(2 * Grace)
		if !s.Has(hash) {
			t.Error("the blob has expired")
		}
	})
}

func TestFreshTempBlobGivesWayToAFullDiskUnlessItIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hash := storeWithTemp(t)
		s.Disk.Shrink(1)
		if left, _ := os.ReadDir(s.dir); s.Has(hash) || len(left) > 0 {
			t.Errorf("Shrink has left the blob, or the files %v", left)
		}

		s, hash = storeWithTemp(t)
		s.Temp.Pin(map[string]bool{hash: true})
		s.Disk.Shrink(1)
		if !s.Has(hash) {
			t.Error("Shrink has removed a held blob")
		}
	})
}

func TestTempBlobCountsItsBlockAndItsMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hash := storeWithTemp(t)
		s.Cache.SetLabel(hash, "part")
		time.Sleep(2 * FreshTime)

		cache := evictable{s}
		got := [...]int64{cache.Entries()[0].Bytes, cache.UnusedBytes(), cache.Remove(hash), cache.UnusedBytes()}
		if want := [...]int64{8192, 8192, 8192, 0}; got != want {
			t.Errorf("the listed, unused, freed and remaining bytes are %v, want %v", got, want)
		}
	})
}
