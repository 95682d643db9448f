package master

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/journal"
)

// blockedReads is a journal whose blocks cannot be read until open is closed.
type blockedReads struct {
	Journal
	open chan struct{}
}

func (j blockedReads) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	if k == kindBlock {
		<-j.open
	}
	return j.Journal.Get(k, id)
}

func TestBatchIsListedBeforeItsFirstBlockIsRead(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 3)
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		b.killMaster()
		open := make(chan struct{})
		defer close(open)
		b.change = func(c *Config) { c.Journal = blockedReads{c.Journal, open} }
		b.restartMaster()
		if runs := b.m.Runs(10); len(runs) != 1 || runs[0].Run != batch.ID() || runs[0].Queued != 3 {
			t.Errorf("Runs = %+v, want the batch with 3 queued tasks", runs)
		}
	})
}
