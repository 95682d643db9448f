package master

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// restartRejoinable kills the master while two of the four tasks of a rejoinable batch run.
func (b *cluster) restartRejoinable(t *testing.T) *Run {
	o := durableOptions(false)
	o.Rejoinable = true
	batch, _, err := b.m.OpenBatchFollowed(tasks.Any(), o, 0)
	if err != nil {
		t.Fatal(err)
	}

	for range 4 {
		add(t, batch, "x")
	}
	time.Sleep(time.Second)

	b.killMaster()
	b.restartMaster()
	return b.runByID(batch.id)
}

func TestRejoinedBatchRepeatsNoTask(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.run(5*time.Second), func(t *testing.T, b *cluster) {
		batch, f, count, err := b.restartRejoinable(t).Rejoin(0)
		if count != 4 || err != nil {
			t.Fatalf("Rejoin = %d tasks, %v; want 4", count, err)
		}

		add(t, batch, "x")
		batch.Seal()
		readAll(f)

		results := batch.Tasks()
		for _, r := range results {
			if r.State != tasks.StateDone || c.of(r.ID) != 1 || len(results) != 5 {
				t.Errorf("task %d of %d is %s after %d starts, want 5 that are done after one", r.Index, len(results), r.State, c.of(r.ID))
			}
		}
	})
}

func TestBatchIsCancelledIfItsClientDoesNotReturn(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.run(5*time.Second), func(t *testing.T, b *cluster) {
		r := b.restartRejoinable(t)
		time.Sleep(time.Minute)

		if s := r.summarize(); s.Counts != (Counts{Done: 2, Cancelled: 2}) || !s.Interrupted || s.Open() {
			t.Errorf("the batch is %+v, want it interrupted after the two running tasks", s)
		}
	})
}

func TestJobThatNeedsItsClientIsNotDetached(t *testing.T) {
	withJournals(t, 1, new(startCounter).run(time.Second), func(t *testing.T, b *cluster) {
		for want, o := range map[string]tasks.Options{"isn't stored": tasks.DefaultOptions(), "depends on the program": durableOptions(false)} {
			batch := openNumbers(t, b.m, o, 0)
			if err := batch.Change(t.Context(), tasks.Change{Detach: true}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Change = %v, want %q", err, want)
			}
		}
	})
}

func TestEndlessListIsNotHandedOver(t *testing.T) {
	suite.Thorough(t)
	withJournals(t, 1, new(startCounter).run(time.Second), func(t *testing.T, b *cluster) {
		o := durableOptions(false)
		o.Rejoinable = true
		o.Detachable = true
		batch := openNumbers(t, b.m, o, 0)

		changed := make(chan error)
		go func() { changed <- batch.Change(t.Context(), tasks.Change{Detach: true}) }()
		synctest.Wait()

		for range maxUnlistedHandOver {
			add(t, batch, "x")
		}
		if err := <-changed; err == nil || !strings.Contains(err.Error(), "are streamed") {
			t.Errorf("Change = %v, want a refusal", err)
		}
	})
}

func TestCrashRepeatsNoTaskThatHasJustStarted(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		o := durableOptions(false)
		o.Rejoinable = true
		batch, err := b.m.OpenBatch(tasks.Any(), o, 0)
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			add(t, batch, "x")
			time.Sleep(lateInterval / 3)
		}
		b.journal.Close()
		b.journal = nil
		b.killMaster()
		b.restartMaster()

		batch, f, count, err := b.runByID(batch.id).Rejoin(0)
		if count != 2 || err != nil {
			t.Fatalf("Rejoin = %d tasks, %v; want 2", count, err)
		}
		batch.Seal()
		readAll(f)

		for _, r := range batch.Tasks() {
			if r.State != tasks.StateDone || c.of(r.ID) != 1 {
				t.Errorf("task %d is %s after %d starts, want it done after one", r.Index, r.State, c.of(r.ID))
			}
		}
	})
}
