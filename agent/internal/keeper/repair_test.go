package keeper

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/blob"
)

// damageFile overwrites a file on the disk of the host.
func (h *host) damageFile(hash string) {
	h.c.t.Helper()
	found, _ := filepath.Glob(filepath.Join(h.dir, blobsDir, hash+"-*"))
	if len(found) != 1 {
		h.c.t.Fatalf("%s has the files %q, want one", h.Name, found)
	}
	h.c.must(os.WriteFile(found[0], []byte("wrong"), 0o600))
}

func TestLeaderTakesDamagedFileFromKeeperWithIntactOne(t *testing.T) {
	t.Parallel()
	withKeepers(t, func(t *testing.T, c *cluster) {
		hash := c.syncFile("result")
		time.Sleep(time.Second)
		leader, term := c.leader()
		alsoDamaged, intact := c.followers()[0], c.followers()[1]
		leader.damageFile(hash)
		alsoDamaged.damageFile(hash)

		intact.kill()
		_, _, err := term.Blobs().Get(hash)
		wantError(t, err, "damaged on keeper "+leader.Name, intact.Name)
		time.Sleep(2 * removalDelay)
		intact.start()
		time.Sleep(2 * removalDelay)

		for _, h := range c.hosts {
			f, _, err := h.replica().files.store.Replica.GetUnrepaired(hash)
			c.must(err)
			got, err := io.ReadAll(f)
			c.must(errors.Join(err, f.Close()))
			if string(got) != "result" {
				t.Errorf("%s has %q, want the intact file", h.Name, got)
			}
		}
	})
}

func TestFileThatIsDamagedOnAllKeepersIsReportedAsLost(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		hash := c.syncFile("result")
		time.Sleep(time.Second)
		for _, h := range c.hosts {
			h.damageFile(hash)
		}

		_, term := c.leader()
		if _, _, err := term.Blobs().Get(hash); !errors.Is(err, blob.ErrDamaged) {
			t.Errorf("Get = %v, want ErrDamaged", err)
		}
		time.Sleep(10 * time.Second)
		c.awaitComplete(3)
	})
}
