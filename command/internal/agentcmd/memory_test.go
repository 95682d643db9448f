package agentcmd

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMemoryIsReleasedOnceAfterWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var releases atomic.Int32
		collected := make(chan struct{}, 1)
		go releaseAfterCollections(t.Context(), collected, func() bool {
			releases.Add(1)
			collected <- struct{}{}
			return true
		})

		for range 2 {
			for range 5 {
				collected <- struct{}{}
				time.Sleep(restAfter / 2)
			}
			if n := releases.Load(); n != 0 {
				t.Fatalf("%d releases during work, want none", n)
			}

			time.Sleep(time.Hour)
			if n := releases.Swap(0); n != 1 {
				t.Fatalf("%d releases in an idle hour, want 1", n)
			}
		}
	})
}

func TestCollectionsAreSignalledRepeatedly(t *testing.T) {
	collected := make(chan struct{}, 1)
	signalCollections(t.Context(), collected)

	for range 3 {
		runtime.GC()
		<-collected
	}
}

func TestGarbageReturnsToSystem(t *testing.T) {
	const garbageBytes = 64 << 20
	runtime.KeepAlive(make([]byte, garbageBytes))
	runtime.GC()

	releaseSpareMemory()
	if free := readBytes("/memory/classes/heap/free:bytes"); free > garbageBytes/2 {
		t.Errorf("the process holds %d free bytes, want less than half of %d", free, garbageBytes)
	}
}
