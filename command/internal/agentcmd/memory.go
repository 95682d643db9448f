package agentcmd

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// restAfter is how long an agent must go without a garbage collection to be considered idle.
const restAfter = 10 * time.Second

// releaseMemoryAtRest returns unused memory to the operating system whenever the agent becomes
// idle, until ctx is done. Go would otherwise keep it for future garbage, and agent.TuneHeap allows
// a lot of that.
func releaseMemoryAtRest(ctx context.Context) {
	collected := make(chan struct{}, 1)
	signalCollections(ctx, collected)
	releaseAfterCollections(ctx, collected, releaseSpareMemory)
}

// signalCollections signals after each garbage collection, until ctx ends. It drops signals while the channel is full.
func signalCollections(ctx context.Context, collected chan<- struct{}) {
	garbage := new(*byte) // a pointer, because Go batches other tiny allocations
	runtime.AddCleanup(garbage, func(struct{}) {
		if ctx.Err() != nil {
			return
		}

		signalCollections(ctx, collected)
		select {
		case collected <- struct{}{}:
		default:
		}
	}, struct{}{})
}

// releaseAfterCollections calls release once after each burst of garbage collections, when there
// has been none for restAfter. release reports whether it ran a collection itself, so that this one
// isn't taken for a new burst.
func releaseAfterCollections(ctx context.Context, collected <-chan struct{}, release func() bool) {
	var resting <-chan time.Time
	nextIsOwn := false

	for {
		select {
		case <-ctx.Done():
			return
		case <-resting:
			nextIsOwn = release()
		case <-collected:
			if !nextIsOwn {
				resting = time.After(restAfter)
			}
			nextIsOwn = false
		}
	}
}

// releaseSpareMemory collects garbage and returns free pages to the operating system, and reports
// whether it did. Because the cost of a collection grows with the live heap, it does so only if it
// can free at least a quarter of the live heap's size.
func releaseSpareMemory() (released bool) {
	live := readBytes("/gc/heap/live:bytes")
	held := readBytes("/memory/classes/heap/objects:bytes") + readBytes("/memory/classes/heap/free:bytes")
	if held < live+live/4 {
		return false
	}

	debug.FreeOSMemory()
	return true
}

// readBytes returns a metric of the Go runtime.
func readBytes(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
