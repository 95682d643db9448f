package master

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// fillDisk restarts the master with a disk that has no room for files. If reclaimable is set, MakeRoom frees enough.
func (b *cluster) fillDisk(reclaimable bool) {
	var freed atomic.Bool
	b.change = func(cfg *Config) {
		contentsOf(cfg).full = func(err error) bool { return errors.Is(err, errNoRoom) }
		contentsOf(cfg).fetch = func(context.Context, string, *tasks.Content) error {
			if freed.Load() {
				return nil
			}
			return errNoRoom
		}
		if reclaimable {
			contentsOf(cfg).reclaim = func(n int64) int64 {
				freed.Store(true)
				return n
			}
		}
	}
	b.killMaster()
	b.restartMaster()
}

// cancelSaving runs a task of savesState, cancels it, and returns its result.
func (b *cluster) cancelSaving() tasks.Result {
	run := b.submit(cmd("train", tasks.Any(), func(o *tasks.Options) { o.Grace = testGrace }))
	time.Sleep(2 * time.Second)
	run.Cancel(tasks.StopCancel)
	return b.wait(run)[0]
}

func TestCancelledTaskSaysThatItsFilesWereDropped(t *testing.T) {
	withJournals(t, 1, savesState, func(t *testing.T, b *cluster) {
		b.fillDisk(false)
		if r := b.cancelSaving(); r.State != tasks.StateCancelled || !strings.HasPrefix(r.Text, phrase.FilesDroppedText) {
			t.Errorf("it is %s with %q, want cancelled with dropped files", r.State, r.Text)
		}
	})
}

func TestSavedFilesUseFreedRoom(t *testing.T) {
	withJournals(t, 1, savesState, func(t *testing.T, b *cluster) {
		b.fillDisk(true)
		if r := b.cancelSaving(); len(r.Outputs) != 1 {
			t.Errorf("it has %d files (%s), want its state", len(r.Outputs), r.Text)
		}
	})
}

func TestTaskAndRunSayThatFilesWaitForRoom(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.making(time.Second), func(t *testing.T, b *cluster) {
		b.fillDisk(false)
		run := b.submit(cmd("x", tasks.Any()))
		time.Sleep(time.Minute)

		for _, got := range []string{run.Tasks()[0].Waits, b.summary(run.ID()).Waits} {
			if !strings.HasPrefix(got, phrase.FilesWaitText) {
				t.Errorf("it waits with %q, want %q", got, phrase.FilesWaitText)
			}
		}

		run.Cancel(tasks.StopCancel)
		b.wait(run)
		if got := b.summary(run.ID()).Waits; got != "" {
			t.Errorf("after its end it waits with %q", got)
		}
	})
}
