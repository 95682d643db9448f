package master

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
)

func reusing(o *tasks.Options) { o.Reuse = true }

func TestReusableResultOutlivesItsJobUntilItsRoomIsNeeded(t *testing.T) {
	withLongOutput(t, func(t *testing.T, b *cluster, disk *outputDisk) {
		run := func(when string, wantReused bool) {
			t.Helper()
			began := time.Now()
			wantWhole(t, when, b.watch(b.submit(cmd("x", tasks.Any(), withoutClient, reusing)).id))

			if reused := time.Since(began) < 10*time.Second; reused != wantReused {
				t.Errorf("%s: reused is %t", when, reused)
			}
			time.Sleep(time.Second)
		}

		run("at first", false)
		run("again", true)

		b.m.SetRetain(0, 100, 1<<30)
		run("without the job", true)

		b.m.HasReusable(t.Context(), cmd("x", tasks.Any()), true)
		b.m.SetRetain(0, 0, 0)
		run("after a promise", true)

		b.m.SetRetain(0, 0, 0)
		if n := disk.bytes(); n > 0 {
			t.Errorf("%d bytes stay without room", n)
		}

		b.m.SetRetain(time.Hour, 100, 1<<30)
		run("after its removal", false)
	})
}

func TestReusedTaskLacksNoWorkerWhileItsEndIsWritten(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		var j *fullJournal
		b.change = func(cfg *Config) {
			j = &fullJournal{Journal: cfg.Journal}
			cfg.Journal = j
		}
		b.stopMaster()
		b.restartMaster()

		b.wait(b.submit(cmd("x", tasks.Any(), withoutClient, reusing)))
		b.m.Expel(b.workers["w1"].id)
		time.Sleep(time.Second)

		j.stalls.Store(true)
		r := b.submit(cmd("x", tasks.Any(), withoutClient, reusing))
		time.Sleep(time.Second)
		j.stalls.Store(false)

		if why := r.Unmatched(); why != "" {
			t.Errorf("the reused task waits: %s", why)
		}
	})
}

func TestReusedTaskHasNoOutputBeforeItsStart(t *testing.T) {
	withLongOutput(t, func(t *testing.T, b *cluster, _ *outputDisk) {
		j := b.fillJournal()
		j.full.Store(false)

		b.wait(b.submit(cmd("x", tasks.Any(), withoutClient, reusing)))
		time.Sleep(time.Second)

		j.stalls.Store(true)
		defer j.stalls.Store(false)
		f := b.watch(b.submit(cmd("x", tasks.Any(), withoutClient, reusing)).id)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if e, _ := f.Next(ctx); e.Type == EventOutput {
			t.Error("the first event is output")
		}
	})
}

func TestCutResultIsNotReused(t *testing.T) {
	withLongOutput(t, func(t *testing.T, b *cluster, disk *outputDisk) {
		disk.free.Store(0)
		b.wait(b.submit(cmd("x", tasks.Any(), withoutClient, reusing)))

		if found, err := b.m.HasReusable(t.Context(), cmd("x", tasks.Any()), false); found || err != nil {
			t.Errorf("found is %t, with the error %v", found, err)
		}
	})
}

func TestResultOfRemovedHostIsNotReused(t *testing.T) {
	withJournals(t, 1, writingBytes(1), func(t *testing.T, b *cluster) {
		b.wait(b.submit(cmd("x", tasks.Any(), reusing)))
		time.Sleep(time.Second)

		b.change = func(cfg *Config) { cfg.WasRemoved = func(node string) bool { return node == nodeID("w1") } }
		b.stopMaster()
		b.restartMaster()

		if miss, err := b.m.FindReusable(t.Context(), cmd("x", tasks.Any()), false); miss == nil || miss.Reason != reuse.RemovedHost {
			t.Errorf("FindReusable = %+v, %v", miss, err)
		}
	})
}

func TestNewTagRunsTaskAgain(t *testing.T) {
	withJournals(t, 1, writingBytes(1), func(t *testing.T, b *cluster) {

		var reused []bool
		for _, tags := range []string{"", "v1", "v2", "v2"} { // release 6 sends none
			s := cmd("x", tasks.Any(), reusing)
			reuse.SetTags(&s.Task, tags)
			reused = append(reused, b.wait(b.submit(s))[0].Reused)
		}

		if want := []bool{false, true, false, true}; !slices.Equal(reused, want) {
			t.Errorf("reused is %v, want %v", reused, want)
		}
	})
}
