package agentcmd

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// restAfter is the time without a garbage collection after which an agent counts as resting.
const restAfter = 10 * time.Second

// releaseMemoryAtRest returns the memory of finished work to the system, until ctx ends. Go would keep it
// for the next garbage, of which agent.TuneHeap allows much.
func releaseMemoryAtRest(ctx context.Context) {
	collected := make(chan struct{}, 1)
	signalCollections(ctx, collected)
	releaseAfterCollections(ctx, collected, releaseSpareMemory)
}

// signalCollections signals after each garbage collection, until ctx ends. It drops signals while the channel is full.
func signalCollections(ctx context.Context, collected chan<- struct{}) {
	garbage := new(*byte) // a pointer, because Go packs other small values together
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

// releaseAfterCollections calls release once after each series of collections. release reports whether it has
// run a collection itself.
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

// releaseSpareMemory collects garbage and releases free pages, if that can gain a quarter of the live heap. The
// cost of a collection grows with the live heap.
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
