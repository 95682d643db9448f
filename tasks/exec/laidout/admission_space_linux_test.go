package laidout

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

const smallBytes = 100 << 10

// withAndWithoutSlots runs a test twice: attempts wait for space in their slots, or are postponed.
func withAndWithoutSlots(t *testing.T, diskSize int64, test func(*busyHost, *sync.WaitGroup)) {
	for _, postpones := range []bool{false, true} {
		t.Run(fmt.Sprint("postpones=", postpones), func(t *testing.T) {
			onBusyHost(t, diskSize, func(h *busyHost) {
				h.postpones = postpones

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

		for range 3 * maxTimesPassed {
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

		for range 3 * maxTimesPassed {
			h.wantPromptStart("eve")
		}
	})
}

func TestLargeTaskIsNotPassedForEver(t *testing.T) {
	for _, bytes := range []int64{3 * copyBytes, 4*copyBytes - copyBytes/10} { // the second fits only without the reserve
		withAndWithoutSlots(t, 4*copyBytes, func(h *busyHost, wg *sync.WaitGroup) {
			// The tasks of these lists overlap, so the worker is never idle by itself.
			for range 2 {
				wg.Go(func() { h.runList("ann", 1, 40, always(10*time.Second)) })
				time.Sleep(5 * time.Second)
			}

			if err := h.runWith(h.t.Context(), bytes, "bob", 1, 0); err != nil || time.Since(h.began) > 90*time.Second {
				h.t.Errorf("the task with %d bytes got %v after %v", bytes, err, time.Since(h.began))
			}
		})
	}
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

func TestPostponedTasksStartInOrderAndOnlyOnce(t *testing.T) {
	onBusyHost(t, copyBytes+copyBytes/2, func(h *busyHost) {
		h.postpones = true

		var wg sync.WaitGroup
		ends := make([]time.Time, 4)
		for i := range ends {
			wg.Go(func() {
				must(h.t, h.run(h.t.Context(), fmt.Sprint("owner ", i), 1, 10*time.Second))
				ends[i] = time.Now()
			})
			time.Sleep(time.Second)
		}

		soon, cancel := context.WithTimeout(h.t.Context(), time.Second)
		defer cancel()
		if err := h.run(soon, "eve", 1, 0); err != context.DeadlineExceeded {
			h.t.Errorf("a task that is stopped while it is postponed got %v", err)
		}
		wg.Wait()

		for i := 1; i < len(ends); i++ {
			if gap := ends[i].Sub(ends[i-1]); gap != 11*time.Second {
				h.t.Errorf("task %d ended %v after the one before, want 11s", i, gap)
			}
		}
		if h.postponements != 4 {
			h.t.Errorf("4 waiting tasks were postponed %d times", h.postponements)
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
