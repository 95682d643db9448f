package keeper

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// backUp copies the state directory of a host, and returns the function that restores it.
func (h *host) backUp() (restore func()) {
	stateDir := filepath.Dir(h.dir)
	backup := h.c.t.TempDir()

	time.Sleep(time.Second) // a write waits only for a majority, which h may not be part of
	h.kill()
	h.c.must(os.CopyFS(backup, os.DirFS(stateDir)))
	h.start()
	h.c.awaitComplete(3)

	return func() {
		h.kill()
		h.c.must(os.RemoveAll(stateDir))
		h.c.must(os.CopyFS(stateDir, os.DirFS(backup)))
		h.start()
		time.Sleep(20 * time.Second)
	}
}

func TestStateDirectoryRestoredAfterTheEndKeepsItsJobs(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.write(record(1, "old job"))
		h := c.followers()[0]
		restore := h.backUp()
		c.must(h.process.Load().Set(t.Context(), Settings{}))
		time.Sleep(20 * time.Second)
		h.wantAside()

		restore()

		h.wantAside(reasonMissedEnd)
		for _, aside := range h.process.Load().copiesAside() { // the user moves the copy back, and recovers
			h.kill()
			c.must(os.Rename(filepath.Join(aside.Dir, filepath.Base(h.dir)), h.dir))
			h.start()
			time.Sleep(20 * time.Second)
			c.must(h.process.Load().Recover(t.Context()))
			c.awaitComplete(1)
			c.wantRecord(1, "old job")
		}
	})
}

func TestCopyRestoredOnReplacedKeeperIsSetAside(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		h := c.hosts[2]
		restore := h.backUp()
		c.keep(c.hosts[0])
		time.Sleep(20 * time.Second)
		h.wantAside()

		restore()

		h.wantAside(reasonReplaced)
	})
}
