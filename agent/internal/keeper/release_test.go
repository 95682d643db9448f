package keeper

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/release"
)

// restartWith gives the host another release, and waits until the others have noticed.
func (h *host) restartWith(number release.Number) {
	h.kill()
	h.release.Store(uint32(number))
	h.start()
	time.Sleep(time.Minute)
}

func TestHostThatIsTooOldCannotBecomeKeeper(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[0])

		c.hosts[2].restartWith(release.Oldest - 1)
		if err := c.set(c.hosts...); !strings.Contains(fmt.Sprint(err), "k3 is too old") {
			t.Errorf("Set = %v, want an error that names k3", err)
		}

		c.hosts[2].restartWith(release.Oldest)
		if err := c.set(c.hosts...); err != nil {
			t.Errorf("Set with the previous release: %v", err)
		}
	})
}

func TestOldHostCannotJoinKeepersThatStoreManifests(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[0])
		c.hosts[2].restartWith(release.Manifests - 1)

		_, term := c.leader()
		tree, _, err := term.Blobs().PutManifest(t.Context(), filetree.NewManifestWriter().Encode())
		c.must(errors.Join(err, term.Blobs().Hold(tree)))

		if err := c.set(c.hosts...); !strings.Contains(fmt.Sprint(err), "k3 can't become a keeper: its release") {
			t.Errorf("Set = %v, want an error that names k3", err)
		}
	})
}
