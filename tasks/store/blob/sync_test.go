package blob

import (
	"errors"
	"os"
	"testing"
)

func TestBlobIsSyncedOnce(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	hash := mustPut(t, s, []byte("contents"))

	syncs := 0
	s.syncFile = func(string) error {
		syncs++
		return nil
	}
	if err := errors.Join(s.Sync(hash), s.Sync(hash)); err != nil || syncs != 1 {
		t.Errorf("two calls of Sync = %v after %d syncs, want one sync", err, syncs)
	}

	os.Remove(s.lookup(hash).path)
	if err := s.Sync(hash); err == nil {
		t.Error("Sync of a deleted file succeeded")
	}
}
