package mountpoint

import (
	"os"
	"sync"
	"testing"
)

func TestMountPointLastsWhileAnAttemptHoldsIt(t *testing.T) {
	host := t.TempDir()

	var attempts sync.WaitGroup
	for _, at := range []string{"/me/a", "/me/a", "/me/a", "/me/b"} {
		attempts.Go(func() {
			for range 50 {
				release := Make(nil, []string{host + at})
				if _, err := os.Stat(host + at); err != nil {
					t.Error(err)
				}
				release()
			}
		})
	}
	attempts.Wait()

	if entries, _ := os.ReadDir(host); len(entries) > 0 {
		t.Errorf("the host keeps %v after the last attempt", entries)
	}
}

func TestMountPointsOfCrashedAgentAreRemoved(t *testing.T) {
	own := t.TempDir()
	if err := makeMountPoint(own + "/p"); err != nil {
		t.Fatal(err)
	}

	release := Hold(nil, []string{own + "/p"})
	release()

	if entries, err := os.ReadDir(own); err != nil || len(entries) > 0 {
		t.Errorf("the host's own directory has %v (%v), want it to exist and be empty", entries, err)
	}
}
