package master

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

// withVersion returns a change for replaceRecord.
func withVersion(version release.Number) func([]byte) []byte {
	return func(old []byte) []byte { return append([]byte{byte(version)}, old[1:]...) }
}

// submitAfter submits a detached task that waits for a job.
func (b *cluster) submitAfter(job tasks.ID) *Run {
	return b.submit(cmd("later", tasks.Any(), func(o *tasks.Options) {
		o.Detached = true
		o.Start = &tasks.Start{After: []tasks.ID{job}}
	}))
}

func unmatched(o *tasks.Options) { o.Unmatched = true }

func TestChainOfJobsOutlastsLongRollback(t *testing.T) {
	var tally startCounter
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("first", tasks.Any(), unmatched))
		second := b.submitAfter(first.tasks[0].ID)
		third := b.submitAfter(second.tasks[0].ID).tasks[0].ID

		b.killMaster()
		b.replaceRecord(record.KindRun, second.id, withVersion(release.Current+1))
		b.change = func(cfg *Config) { cfg.Retain = time.Minute }
		b.restartMaster()
		b.add("w1", tally.run(time.Second))
		time.Sleep(time.Hour)

		if _, err := b.m.Task(second.tasks[0].ID); !errors.As(err, new(asideError)) {
			t.Errorf("the task of the unreadable job: %v; want that it is set aside", err)
		}

		b.killMaster()
		b.replaceRecord(record.KindRun, second.id, withVersion(release.Current))
		b.restartMaster()
		b.awaitFinal([]tasks.ID{third})

		if r, err := b.m.Task(third); err != nil || r.State != tasks.StateDone {
			t.Errorf("the last job is %s (%s), %v; want it done", r.State, r.Text, err)
		}
	})
}

func TestFilesOfUnreadableRecordsAreHeld(t *testing.T) {
	file := tasks.Content{Blob: strings.Repeat("0a", 32), Size: 1 << 20}
	plain := record.Encode(file)
	compressed := (&record.Block{Specs: [][]byte{make([]byte, 1<<16)}, Inputs: []tasks.Content{file}}).Encode()

	for name, c := range map[string]struct {
		kind  journal.Kind
		value []byte
	}{
		"run":              {record.KindRun, plain},
		"compressed block": {record.KindBlock, compressed},
		"checkpoint":       {record.KindCheckpoint, plain},
		"attempt":          {record.KindAttempt, plain},
		"new kind":         {record.FirstFreeKind, plain},
	} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
				id := b.m.ids.Next()
				b.killMaster()
				b.replaceRecord(c.kind, id, func([]byte) []byte { return withVersion(release.Current + 1)(c.value) })

				var held []string
				b.change = func(cfg *Config) { contentsOf(cfg).hold = func(c *tasks.Content) { held = append(held, c.Blob) } }
				b.restartMaster()

				if !slices.Contains(held, file.Blob) || b.m.ReadsAll() {
					t.Errorf("the master holds %q, and ReadsAll is %t; want the file, and false", held, b.m.ReadsAll())
				}
			})
		})
	}
}
