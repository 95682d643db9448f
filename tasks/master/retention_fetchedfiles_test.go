package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestFetchedFilesOfFailedJobGiveWayOnFullDisk(t *testing.T) {
	failing := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		o := leaving(60)(ctx, a)
		o.Code = tasks.Timeout
		return o
	}

	c := &smallStore{room: 100}
	onSmallDisk(t, 10<<20, failing, func(t *testing.T, b *cluster, _ *smallJournal) {
		first := b.submit(cmd("x", tasks.Any(), detached))
		file := b.wait(first)[0].Outputs[0].Blob
		if keptFor, err := first.KeepFetched(t.Context(), first.ID()); keptFor != first.ID() || !c.has(file) {
			t.Fatalf("KeepFetched = %v, %v; want the file to stay for its job", keptFor, err)
		}

		second := b.submit(cmd("x", tasks.Any(), detached))
		time.Sleep(time.Minute)
		if state := second.Tasks()[0].State; !state.Final() {
			t.Errorf("the next task is %s, want it to get the space", state)
		}
		if _, _, err := b.m.Overview(first.ID()); err != nil {
			t.Errorf("the failed job is gone: %v", err)
		}
	}, c.config)
}

func TestResultTravelsOnceWhileKeepersLackRoom(t *testing.T) {
	c := &smallStore{room: 100}
	refusals := 3
	withFullKeepers := func(cfg *Config) {
		c.config(cfg)
		contentsOf(cfg).sync = func(*tasks.Content) error {
			if refusals == 0 {
				return nil
			}
			refusals--
			return errNoRoom
		}
	}

	onSmallDisk(t, 10<<20, leaving(60), func(t *testing.T, b *cluster, _ *smallJournal) {
		r := b.wait(b.submit(cmd("x", tasks.Any())))[0]
		if r.State != tasks.StateDone || c.n != 1 {
			t.Errorf("the task is %s after %d transfers, want done after 1", r.State, c.n)
		}
	}, withFullKeepers)
}
