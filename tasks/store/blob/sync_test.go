package blob

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"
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

func TestConcurrentSyncsFormGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const syncTime = 20 * time.Millisecond

		s := mustOpen(t, t.TempDir())
		var dirSyncs atomic.Int32
		s.syncFile = func(string) error { return nil }
		s.syncDir = func(string) error {
			dirSyncs.Add(1)
			time.Sleep(syncTime)
			return nil
		}

		var all errgroup.Group
		for i := range byte(100) {
			hash := mustPut(t, s, []byte{i})
			all.Go(func() error { return s.Sync(hash) })
		}
		if err := all.Wait(); err != nil || dirSyncs.Load() > 2 {
			t.Errorf("100 calls of Sync = %v after %d syncs of the directory, want at most 2", err, dirSyncs.Load())
		}
	})
}
