package worker

import (
	"context"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/uptime"
	"github.com/scagent/scagent/tasks/wire"
)

const day = 24 * time.Hour

func withTerms(t wire.Terms) func(*wire.Offer) {
	return func(o *wire.Offer) {
		o.Terms = t
		o.Terms.Stated = true
	}
}

func detached(o *wire.Offer) {
	o.Durable = true
	o.Terms = wire.Terms{Stated: true, Detached: true}
}

// running gives a worker a function that runs all commands.
func running(f runFunc) func(*Config) {
	return func(cfg *Config) { cfg.Runners = map[tasks.Kind]Runner{tasks.Command: f} }
}

func untilStopped(ctx context.Context, _ *execution.Attempt) tasks.Outcome {
	<-ctx.Done()
	return tasks.Outcome{Code: tasks.Cancelled}
}

func TestOrphanRunsAsLongAsItsTermsSay(t *testing.T) {
	const never = 30 * day
	for _, c := range []struct {
		name   string
		offer  []func(*wire.Offer)
		lasts  time.Duration
		isOver time.Duration // 0: it is not stopped
	}{
		{"older master", nil, tasks.DefaultGiveUp + 30*time.Second, 12 * time.Minute},
		{"long give-up", []func(*wire.Offer){withTerms(wire.Terms{GiveUp: time.Hour})}, time.Hour + 30*time.Second, 62 * time.Minute},
		{"longest give-up", []func(*wire.Offer){withTerms(wire.Terms{GiveUp: math.MaxInt64 - 1})}, never, 0},
		{"detached", []func(*wire.Offer){detached}, never, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBox(t, running(untilStopped), func(t *testing.T, b *boxed) {
				l, h := b.link("a")
				offer(l, "a", 1, c.offer...)
				expect(t, h, "started 1")
				b.unlink("a")

				time.Sleep(c.lasts)
				if n := len(b.w.List()); n != 1 {
					t.Errorf("after %v, %d attempts run, want one", c.lasts, n)
				}
				if c.isOver == 0 {
					return
				}

				time.Sleep(c.isOver - c.lasts)
				if n := len(b.w.List()); n != 0 {
					t.Errorf("after %v, %d attempts run, want none", c.isOver, n)
				}
			})
		})
	}
}

func TestSingleAttemptOfOlderMasterStopsAfterLease(t *testing.T) {
	inBox(t, running(untilStopped), func(t *testing.T, b *boxed) {
		l, h := b.link("a")
		offer(l, "a", 1, detached, atMostOnce)
		h.take()
		l.SendGrant(key("a", 1))
		expect(t, h, "started 1")

		b.unlink("a")
		time.Sleep(b.cfg.Lease + time.Second)
		if n := len(b.w.List()); n != 0 {
			t.Errorf("%d attempts run after the lease, want none", n)
		}
	})
}

func TestUserOfHostEndsDetachedOrphan(t *testing.T) {
	inBox(t, running(untilStopped), func(t *testing.T, b *boxed) {
		l, h := b.link("a")
		offer(l, "a", 1, detached)
		h.take()
		b.unlink("a")
		time.Sleep(day)

		b.w.Vacate(tasks.ID{})
		l, h = b.link("a")
		h.take()
		l.SendReattach([]wire.Held{{Key: key("a", 1)}})
		expect(t, h, "state 1 finished, result 1 busy")
	})
}

func TestDetachedOutcomeWithFilesWaitsThroughRestarts(t *testing.T) {
	var released atomic.Int32
	inBox(t, func(cfg *Config) {
		cfg.Clock = uptime.New()
		cfg.Sync = func(*tasks.Content) error { return nil }
		cfg.Release = func(*tasks.Content) { released.Add(1) }
		running(func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(time.Hour)
			return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "f", Content: tasks.Content{Blob: strings.Repeat("0", 64), Size: 1}}}}
		})(cfg)
	}, func(t *testing.T, b *boxed) {
		l, h := b.link("a")
		offer(l, "a", 1, detached)
		h.take()
		b.unlink("a")

		for range 2 {
			time.Sleep(3 * day)
			b.restart()
		}
		time.Sleep(day)
		if b.w.Outcomes() != 1 || released.Load() != 0 {
			t.Errorf("after 7 days there are %d outcomes and %d released files, want one and none", b.w.Outcomes(), released.Load())
		}

		time.Sleep(2 * time.Hour)
		if n := b.w.Outcomes() + b.disk.len(); n != 0 || released.Load() != 1 {
			t.Errorf("later there are %d outcomes and %d released files, want none and one", n, released.Load())
		}
	})
}

func TestFullOutboxDropsNoDetachedOutcome(t *testing.T) {
	inBox(t, func(cfg *Config) {
		cfg.MaxRetained = 1
		running(func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(time.Minute)
			return tasks.Outcome{}
		})(cfg)
	}, func(t *testing.T, b *boxed) {
		l, h := b.link("a")
		for n := range uint32(3) {
			offer(l, "a", n+1, detached)
		}
		h.take()
		b.unlink("a")
		time.Sleep(2 * day)

		l, h = b.link("a")
		l.SendReattach(nil)
		expectAll(t, h, "result 1", "result 2", "result 3")
	})
}

func TestWorkerReconnectsOnlyWhileItHasDetachedOrphans(t *testing.T) {
	var calls atomic.Int32
	inBox(t, func(cfg *Config) {
		running(untilStopped)(cfg)
		cfg.Reconnect = func(_ context.Context, master string) {
			if master == "a" {
				calls.Add(1)
			}
		}
	}, func(t *testing.T, b *boxed) {
		l, h := b.link("a")
		offer(l, "a", 1, detached)
		h.take()
		b.unlink("a")
		time.Sleep(2*reconnectInterval + time.Second)

		l, _ = b.link("a")
		l.SendReattach(nil)
		time.Sleep(3 * reconnectInterval)
		if n := calls.Load(); n != 2 {
			t.Errorf("Reconnect was called %d times, want 2", n)
		}
	})
}

func TestExpelEndsOnlyAttemptsOfThatMaster(t *testing.T) {
	inRig(t, 2, running(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		if a.N != 1 {
			<-a.Kill // it would use all of its grace
		}
		return tasks.Outcome{}
	}), func(t *testing.T, r *rig) {
		a, ha := r.link("a")
		offer(a, "a", 1, detached)
		expect(t, ha, "result 1")
		offer(a, "a", 2, detached)
		offer(a, "a", 3, atMostOnce)
		offer(a, "a", 4, detached)
		ha.take()

		b, hb := r.link("b")
		offer(b, "b", 2)
		offer(b, "b", 3)
		expect(t, hb, "")

		r.w.Expel("a")
		expectAll(t, hb, "started 2", "started 3")
		expect(t, ha, "")
		if r.w.Serves("a") {
			t.Error("the worker still has attempts or outcomes of the removed master")
		}
	})
}
