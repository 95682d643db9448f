package keeper

import (
	"os"
	"path/filepath"
	"strings"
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

// backUpRunning makes a backup of the replica, and returns the function that restarts the host from it.
func (h *host) backUpRunning() (restore func()) {
	dir := h.c.t.TempDir()
	b, err := h.process.Load().BeginBackup(h.c.t.Context(), dir)
	h.c.must(err)
	defer b.Blobs.Close()

	h.c.must(os.Mkdir(filepath.Join(dir, blobsDir), 0o700))
	for _, file := range b.Blobs.Seal() {
		if contents, err := os.ReadFile(file); err == nil {
			h.c.must(os.WriteFile(filepath.Join(dir, blobsDir, filepath.Base(file)), contents, 0o600))
		}
	}
	h.c.must(b.Err())

	return func() {
		h.kill()
		h.c.must(os.RemoveAll(h.dir))
		h.c.must(os.CopyFS(h.dir, os.DirFS(dir)))
		h.start()
		time.Sleep(20 * time.Second)
	}
}

func TestBackupOfSlowFollowerHasAllAcceptedJobs(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		slow := c.followers()[0]
		slow.delay.Store(int64(300 * time.Millisecond))
		hash := c.syncFile("result")
		c.write(record(1, "job"))

		restore := slow.backUpRunning()
		for _, h := range c.hosts {
			h.kill()
		}
		restore()
		c.must(slow.process.Load().Recover(t.Context()))

		c.wantRecord(1, "job")
		if !slow.hasFile(hash) {
			t.Error("the backup lacks the file")
		}
	})
}

func TestBackupFormsNoMajorityThatLacksJobs(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		leader, _ := c.leader()
		restored, behind := c.followers()[0], c.followers()[1]
		restore := restored.backUpRunning()
		behind.kill()
		c.write(record(1, "later job"))
		leader.kill()

		behind.start()
		restore()

		if k := c.report(); k.Majority {
			t.Fatalf("the backup has voted: %+v", k)
		}
		if err := restored.process.Load().Recover(t.Context()); err == nil || !strings.Contains(err.Error(), behind.Name+" has a newer copy") {
			t.Errorf("Recover beside a living keeper = %v, want a refusal", err)
		}

		leader.start()
		c.awaitComplete(3)
		c.wantRecord(1, "later job")
		restored.wantAside(reasonBackup)
	})
}

func TestBackupOfOnlyKeeperDoesNotDisplaceItsSuccessors(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		first := c.hosts[0]
		c.keep(first)
		restore := first.backUpRunning()
		c.keep(c.hosts...)
		c.write(record(1, "later job"))

		restore()

		c.awaitComplete(3)
		c.wantRecord(1, "later job")
		first.wantAside(reasonBackup)
	})
}

func TestKeeperWithDamagedCopyMakesNoBackup(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		h := c.hosts[0]
		c.keep(h)
		h.kill()
		h.damage()

		if _, err := h.process.Load().BeginBackup(t.Context(), t.TempDir()); err == nil {
			t.Error("BeginBackup has succeeded without the jobs")
		}
	})
}
