package master

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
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

func TestJobNeedsReleaseOfJobsThatItWaitsFor(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		training := cmd("train", tasks.Any(), unmatched)
		plain := b.submit(training)

		training.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}}
		single := b.submit(training)
		list, taskOfList, err := b.storeList(training.Task)
		if err != nil {
			t.Fatal(err)
		}

		for name, c := range map[string]struct {
			awaited tasks.ID
			want    release.Number
		}{
			"a plain job":      {plain.id, release.Any},
			"a run":            {single.id, release.Five},
			"a task":           {single.tasks[0].ID, release.Five},
			"a list":           {list, release.Five},
			"a task of a list": {taskOfList, release.Five},
			"a job that waits": {b.submitAfter(single.id).id, release.Five},
		} {
			if got := b.m.ReleaseOf(b.submitAfter(c.awaited).id); got != c.want {
				t.Errorf("a job that waits for %s needs release %d, want %d", name, got, c.want)
			}
		}
	})
}

// changingOwner has an open job that needs release 5.
type changingOwner struct {
	Jobs
	release atomic.Uint32
	forgot  atomic.Bool
}

func (o *changingOwner) State(context.Context, tasks.ID) (Summary, error) {
	if o.forgot.Load() {
		return Summary{}, tasks.ErrUnknown
	}
	if o.release.Load() == uint32(release.Four) { // it omits the round that repeats the task
		return Summary{Counts: Counts{Failed: 1}}, nil
	}
	return Summary{Counts: Counts{Running: 1}, Release: release.Five}, nil
}

func TestJobWaitsWhileOwnerOfAwaitedJobIsTooOld(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		owner := &changingOwner{}
		b.stopMaster()
		b.change = func(cfg *Config) {
			cfg.Jobs = owner
			cfg.OwnerRelease = func(tasks.ID) release.Number { return release.Number(owner.release.Load()) }
		}
		b.startMaster()

		ids, _ := tasks.NewIDs(nodeID("other")) // the id is valid
		waiting := b.submitAfter(ids.Next())

		owner.release.Store(uint32(release.Four))
		time.Sleep(time.Minute)
		owner.forgot.Store(true)
		time.Sleep(time.Minute)
		if s := waiting.summarize(); !strings.Contains(s.Waits, "upgrade that agent") {
			t.Errorf("after the rollback the job is %+v, want it to wait for an upgrade", s)
		}

		owner.release.Store(uint32(release.Current))
		time.Sleep(time.Minute)
		if s := waiting.summarize(); s.Cancelled != 1 {
			t.Errorf("after the removal of the awaited job, the job is %+v; want it cancelled", s)
		}
	})
}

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
