package laidout

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

const smallBytes = 100 << 10

// withAndWithoutSlots runs a test twice: attempts wait for space in their slots, or are handed back.
func withAndWithoutSlots(t *testing.T, diskSize int64, test func(*busyHost, *sync.WaitGroup)) {
	for _, mustStay := range []bool{false, true} {
		t.Run(fmt.Sprint("mustStay=", mustStay), func(t *testing.T) {
			onBusyHost(t, diskSize, func(h *busyHost) {
				h.mustStay = mustStay

				var wg sync.WaitGroup
				defer wg.Wait()
				test(h, &wg)
			})
		})
	}
}

// wantPromptStart runs a small task, and checks that it didn't wait.
func (h *busyHost) wantPromptStart(owner string) {
	began := time.Now()
	if err := h.runWith(h.t.Context(), smallBytes, owner, 1, 0); err != nil || time.Since(began) > 2*time.Second {
		h.t.Errorf("a small task got %v after %v, want it to run at once", err, time.Since(began))
	}
}

func TestInputThatNeverFitsHoldsNobodyBack(t *testing.T) {
	withAndWithoutSlots(t, 3*copyBytes, func(h *busyHost, wg *sync.WaitGroup) {
		ctx := h.t.Context()
		wg.Go(func() { h.run(ctx, "ann", 1, time.Minute) })
		time.Sleep(2 * time.Second)

		wg.Go(func() {
			if err := h.runWith(ctx, 4*copyBytes, "bob", 1, 0); err != errFullDisk || time.Since(h.began) < time.Minute {
				h.t.Errorf("the large task got %v after %v, want it to try once the worker is idle", err, time.Since(h.began))
			}
		})
		time.Sleep(time.Second)

		for range 3 * 8 {
			h.wantPromptStart("bob") // even a task of the same list
		}
	})
}

func TestTaskThatWaitsForAnOlderOneHoldsNobodyBack(t *testing.T) {
	withAndWithoutSlots(t, 3*copyBytes, func(h *busyHost, wg *sync.WaitGroup) {
		ctx := h.t.Context()
		wg.Go(func() { h.runWith(ctx, 2*copyBytes, "ann", 1, time.Minute) })
		time.Sleep(2 * time.Second)

		wg.Go(func() { must(h.t, h.runWith(ctx, 2*copyBytes, "bob", 1, 0)) })
		time.Sleep(time.Second)

		for range 3 * 8 {
			h.wantPromptStart("eve")
		}
	})
}

func TestSmallTasksRunSideBySideOnNearlyFullDisk(t *testing.T) {
	onBusyHost(t, 1<<40, func(h *busyHost) {
		h.otherBytes = h.diskSize - copyBytes // less than the usual reserve is free

		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() { must(h.t, h.runWith(h.t.Context(), smallBytes, "ann", 1, 10*time.Second)) })
		}
		wg.Wait()

		if took := time.Since(h.began); took > 12*time.Second {
			h.t.Errorf("8 tasks of 10s took %v", took)
		}
	})
}

// In a container, another user's process can cause a renewal, which removes files from an idle directory.
func TestIdleDirectoryWithoutItsFilesNeedsSpace(t *testing.T) {
	onBusyHost(t, 4*copyBytes, func(h *busyHost) {
		h.cache.watchProcesses = reportSurvivors(true)
		h.runList("ann", 8, 24, always(10*time.Second))
	})
}
