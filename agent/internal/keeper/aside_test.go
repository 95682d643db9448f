package keeper

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// damage overwrites the beginning of the records of a host that is off, and starts it.
func (h *host) damage() {
	f, err := os.OpenFile(filepath.Join(h.dir, recordsFile), os.O_WRONLY, 0)
	h.c.must(err)
	_, err = f.WriteString(strings.Repeat("x", 8192))
	h.c.must(errors.Join(err, f.Close()))
	wantError(h.c.t, h.newProcess().Start(), "damaged")
}

// wantAside checks the reasons of the copies that a host has set aside.
func (h *host) wantAside(reasons ...string) {
	h.c.t.Helper()
	var got []string
	for _, aside := range h.process.Load().copiesAside() {
		got = append(got, aside.Reason)
	}
	if fmt.Sprint(got) != fmt.Sprint(reasons) {
		h.c.t.Errorf("%s has set copies aside for the reasons %q, want %q", h.Name, got, reasons)
	}
}

func TestCopySetAsideAfterRecoveryOpensInAnotherCluster(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		cutOff := c.followers()[0]
		cutOff.cut.Store(true)
		time.Sleep(5 * time.Second)
		hash := c.syncFile("only copy")
		c.write(record(1, "only copy"))
		c.must(cutOff.process.Load().Recover(t.Context()))
		cutOff.cut.Store(false)

		var copies []api.CopyAside
		c.await(func() error {
			copies = cutOff.process.Load().Report(t.Context()).SetAside
			if len(copies) != 2 || copies[0].Reason != reasonRecovered {
				return fmt.Errorf("the recovered keeper reports the copies %+v, want those of the other two", copies)
			}
			return nil
		})

		for _, h := range c.hosts {
			h.kill()
			h.announced.Store(false)
		}
		reader := cutOff // its node is not the one that had the copy
		reader.dir = filepath.Join(copies[0].Dir, filepath.Base(reader.dir))
		p := reader.newProcess()
		wantError(t, p.Start(), "another -cluster")
		p.cfg.Cluster = "aside"
		c.must(p.Start())
		time.Sleep(time.Second)
		c.wantRecord(1, "only copy")
		if !reader.hasFile(hash) {
			t.Error("the copy lacks the file")
		}
	})
}

func TestReplacedKeeperSetsNothingAside(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[0])
		c.keep(c.hosts[1])
		c.await(func() error {
			if _, err := os.Stat(c.hosts[0].dir); err == nil {
				return errors.New("the former keeper still has its copy")
			}
			return nil
		})
		c.hosts[0].wantAside()
	})
}

// restoreOlderCopy restarts a follower from a backup that lacks a record which it has confirmed.
func (c *cluster) restoreOlderCopy(h *host) {
	c.t.Helper()
	backup := h.dir + ".backup"
	h.kill()
	c.must(os.CopyFS(backup, os.DirFS(h.dir)))

	c.write(record(1, "after the backup"))
	c.startAll()
	time.Sleep(time.Second) // the confirmation reaches the leader

	h.kill()
	c.must(os.RemoveAll(h.dir))
	c.must(os.Rename(backup, h.dir))
	c.startAll()
}

func TestRestoredCopyIsSetAside(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		h := c.followers()[0]
		c.restoreOlderCopy(h)
		h.wantAside(reasonRestored)
	})
}

func TestDamagedCopyIsSetAsideOnlyWithMajority(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.write(record(1, "one"))
		for _, h := range c.hosts {
			h.kill()
		}
		damaged := c.hosts[0]
		damaged.damage()
		c.hosts[1].start()
		time.Sleep(10 * time.Second)
		damaged.wantAside()
		wantError(t, errors.New(c.report().Problem), "keeper k1 is unusable", "damaged", "keep -recover")
		wantError(t, damaged.process.Load().Recover(t.Context()), "damaged")

		c.startAll()
		damaged.wantAside(reasonDamaged)
		c.wantRecord(1, "one")
	})
}

func TestDamagedCopyOfOnlyKeeperStays(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		h := c.hosts[0]
		c.keep(h)
		h.kill()
		h.announced.Store(false)
		h.damage()

		wantError(t, c.set(h), "damaged", "scagent journal salvage "+h.dir)
		h.wantAside()
	})
}

func TestLeaderDoesNotReplaceItsOwnLostCopy(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.keep(c.hosts...)
		_, term := c.leader()

		// The copy is lost while the leader inspects the keepers.
		v := term.inspectKeepers(t.Context())
		v.statuses[term.r.cfg.Self.Node] = status{HasCopy: true, Lost: true}

		if err := term.takeStep(v); !errors.Is(err, ErrDeposed) {
			t.Errorf("takeStep = %v, want ErrDeposed and no assignment", err)
		}
	})
}

func TestOnlyKeeperWithoutDirectoryAcceptsNothing(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.keep(c.hosts...)
		_, term := c.leader()
		c.must(os.RemoveAll(c.hosts[0].dir))

		if err := term.commit(record(1, "on no disk")); err == nil {
			t.Error("a write succeeded after the directory was removed")
		}
		time.Sleep(time.Second)
		wantError(t, errors.New(c.report().Problem), "its directory was removed")
	})
}

func TestKeeperWithoutDirectoryGetsNewCopy(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.write(record(1, "one"))
		h, _ := c.leader()
		c.must(os.RemoveAll(h.dir))
		time.Sleep(2 * placeInterval)

		c.startAll()
		c.wantRecord(1, "one")
		if _, err := os.Stat(filepath.Join(h.dir, recordsFile)); err != nil {
			t.Error(err)
		}
	})
}
