package laidout

import (
	"context"
	"sync"
	"testing"
	"time"
)

func TestLargeTaskDoesNotStarveBehindAnotherMaster(t *testing.T) {
	withAndWithoutSlots(t, 5*copyBytes, func(h *busyHost, wg *sync.WaitGroup) {
		ctx := h.t.Context()
		wg.Go(func() {
			for range 20 { // each task overlaps the next, so the worker would never be idle
				wg.Go(func() { must(h.t, h.run(ctx, "ann", 1, 9*time.Second)) })
				time.Sleep(4 * time.Second)
			}
		})
		time.Sleep(10 * time.Second)

		must(h.t, h.runWith(ctx, 4*copyBytes, "bob", 1, 0))
		if at := time.Since(h.began); at > 40*time.Second {
			h.t.Errorf("the large task ran after %v", at)
		}
	})
}

// behindServer makes a large task wait for a later one that runs for an hour, until ctx ends.
func (h *busyHost) behindServer(ctx context.Context, wg *sync.WaitGroup) {
	wg.Go(func() { h.runWith(h.t.Context(), 2*copyBytes, "ann", 1, 5*time.Second) })
	time.Sleep(2 * time.Second)

	wg.Go(func() { h.runWith(ctx, 4*copyBytes, "bob", 1, 0) })
	time.Sleep(time.Second)

	wg.Go(func() { h.run(h.t.Context(), "ann", 1, time.Hour) })
	time.Sleep(time.Minute)
}

func TestSmallTaskPassesWhileSpaceIsSaved(t *testing.T) {
	withAndWithoutSlots(t, 5*copyBytes, func(h *busyHost, wg *sync.WaitGroup) {
		h.behindServer(h.t.Context(), wg)
		h.wantPromptStart("eve")

		must(h.t, h.run(h.t.Context(), "eve", 1, 0))
		if at := time.Since(h.began); at < time.Hour {
			h.t.Errorf("a task of a quarter of the size passed after %v", at)
		}
	})
}

func TestSavingEndsWhenTaskIsNoLongerOffered(t *testing.T) {
	withAndWithoutSlots(t, 5*copyBytes, func(h *busyHost, wg *sync.WaitGroup) {
		ctx, cancel := context.WithCancel(h.t.Context())
		h.behindServer(ctx, wg)
		cancel()

		began := time.Now()
		must(h.t, h.run(h.t.Context(), "eve", 1, 0))
		if took := time.Since(began); took > offerInterval+3*time.Second {
			h.t.Errorf("the next task waited for %v", took)
		}
	})
}

func TestFreedSpaceIsNotSavedForTaskThatHasGone(t *testing.T) {
	onBusyHost(t, 5*copyBytes, func(h *busyHost) {
		var wg sync.WaitGroup
		defer wg.Wait()

		ctx, cancel := context.WithCancel(h.t.Context())
		h.behindServer(ctx, &wg)
		time.Sleep(time.Hour - time.Minute - 3*time.Second)
		cancel()
		time.Sleep(6 * time.Second) // the server has ended

		h.handedBack = 0
		must(h.t, h.run(h.t.Context(), "eve", 1, 0))
		if h.handedBack > 0 {
			h.t.Errorf("the next task was handed back %d times", h.handedBack)
		}
	})
}
