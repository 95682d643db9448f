//go:build !race

package agenttest_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// The counts include the master, the worker and the network in memory. The limits are about 15 % above them.
func TestNoopCallAllocatesLittle(t *testing.T) {
	suite.LimitsAllocations(t)

	const calls = 5000
	noop := tasks.NewFunc("noop", func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })

	// With one processor, the load of the machine hardly changes how many frames share a write.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	synctest.Test(t, func(t *testing.T) {
		a, b := startCaller(t, noop)

		measure := func(name string, maxObjects, maxBytes float64, work func()) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			work()
			runtime.ReadMemStats(&after)

			objects := float64(after.Mallocs-before.Mallocs) / calls
			bytes := float64(after.TotalAlloc-before.TotalAlloc) / calls
			t.Logf("%s: %.1f objects, %.0f bytes", name, objects, bytes)
			if objects > maxObjects || bytes > maxBytes {
				t.Errorf("%s: want at most %v objects and %v bytes for a call", name, maxObjects, maxBytes)
			}
		}

		measure("alone", 20.5, 3100, func() {
			for range calls {
				if _, err := noop.Call(t.Context(), a, tasks.Any(), struct{}{}); err != nil {
					t.Fatal(err)
				}
			}
		})

		measure("in a batch", 13.9, 3300, func() {
			for range calls {
				addCall(t, b, noop, struct{}{})
			}
			b.Seal()
			if _, err := b.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
		})
	})
}
