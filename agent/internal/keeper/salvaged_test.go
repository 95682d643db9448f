package keeper

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/journal"
)

// doomed is the value of a record that salvage loses.
const doomed = "the value that gets damaged"

// salvage stops the host, damages the record doomed, salvages the journal, and returns the result of the next start.
func (h *host) salvage() error {
	h.kill()
	path := filepath.Join(h.dir, recordsFile)
	b, err := os.ReadFile(path)
	h.c.must(err)
	h.c.must(os.WriteFile(path, bytes.ReplaceAll(b, []byte(doomed), []byte(strings.ToUpper(doomed))), 0o600))

	_, err = journal.Salvage(filepath.Dir(path))
	h.c.must(err)
	return h.newProcess().Start()
}

// writeDoomed commits an ordinary record and a doomed one, and lets all keepers apply them.
func (c *cluster) writeDoomed() {
	c.write(record(1, "one"), record(2, doomed))
	time.Sleep(time.Second)
}

func TestSalvagedCopyIsReplacedWhileOthersHaveMajority(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.writeDoomed()
		h := c.followers()[0]
		wantError(t, h.salvage(), "salvaged")

		c.startAll()
		h.wantAside(reasonSalvaged)
	})
}

func TestSalvagedCopiesMakeNoMajorityButCanBeRecovered(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.writeDoomed()
		intact, _ := c.leader()
		salvaged := c.followers()
		intact.kill()
		for _, h := range salvaged {
			wantError(t, h.salvage(), "salvaged")
		}
		intact.start()
		time.Sleep(10 * time.Second)
		wantError(t, errors.New(c.report().Problem), "salvaged", "keep -recover on "+intact.Name)

		intact.kill()
		c.must(salvaged[0].process.Load().Recover(t.Context()))
		c.wantRecord(1, "one")
	})
}

func TestSalvagedCopyOfOnlyKeeperCounts(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		h := c.hosts[0]
		c.keep(h)
		c.writeDoomed()
		c.must(h.salvage())
		c.wantRecord(1, "one")

		c.keep(c.hosts...)
		h.kill()
		c.startAll()
		h.wantAside()
	})
}

func TestAdviceForDamagedOnlyKeeperNamesSalvageOnce(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		h := c.hosts[0]
		c.keep(h)
		h.kill()
		h.damage()

		if problem := c.report().Problem; strings.Count(problem, "journal salvage") != 1 {
			t.Errorf("the problem is %q, want one advice", problem)
		}
	})
}
