//go:build integration && linux

package main

import (
	"testing"
	"time"

	"github.com/scagent/scagent/test/chaos/nemesis"
	"github.com/scagent/scagent/test/harness/suite"
)

// withAndWithoutKeepers runs six long tasks on eight slots, so that a further attempt finds a free one.
func withAndWithoutKeepers(t *testing.T, profile string, seed uint64, long time.Duration, check func(*testing.T, *result)) {
	suite.Long(t)
	need(t)

	for _, pool := range []struct {
		name    string
		masters int
		keepers bool
	}{{"master", 1, false}, {"keepers", 3, true}} {
		t.Run(pool.name, func(t *testing.T) {
			res := mustRun(t, func(o *options) {
				o.profile = profile
				o.seed = seed
				o.long = long
				o.tasks = 6
				o.masters = pool.masters
				o.keepers = pool.keepers
			})
			check(t, res)
		})
	}
}

func TestShortOutagesWasteNoWork(t *testing.T) {
	withAndWithoutKeepers(t, "blips", 1, 2*time.Minute, func(t *testing.T, res *result) {
		if res.faults[nemesis.Offline] == 0 || res.faults[nemesis.Sleep] == 0 {
			t.Errorf("the faults are %v, want hosts that are offline, and hosts that sleep", res.faults)
		}
		if wasted := res.work.plain.wasted + res.work.checkpointed.wasted; wasted != 0 {
			t.Errorf("%v of work are wasted, want none", wasted)
		}
	})
}

func TestLongTasksOutlastOutagesAndTakeBacks(t *testing.T) {
	withAndWithoutKeepers(t, "night", 6, 90*time.Second, func(t *testing.T, res *result) {
		if res.faults[nemesis.Offline] == 0 || res.faults[nemesis.Sleep] == 0 || res.faults[nemesis.TakeBack] == 0 {
			t.Errorf("the faults are %v, want hosts that are offline, sleep and are taken back", res.faults)
		}
		if plain, saved := res.work.plain, res.work.checkpointed; plain.attempts+saved.attempts == plain.tasks+saved.tasks {
			t.Error("no task had a second attempt, so the faults have shown nothing")
		}
	})
}
