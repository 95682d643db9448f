package laidout

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/test/harness/suite"
)

const copyBytes = 100 << 20

// busyHost runs attempts that each need a copy of one large file. The copies take simulated space and time.
type busyHost struct {
	t          *testing.T
	top        string
	cache      *Cache
	budget     *budget.Budget
	began      time.Time
	diskSize   int64
	otherBytes int64 // that other programs use
	mustStay   bool
	ids        *taskid.Generator

	filesMu sync.Mutex
	files   map[*os.File]int64 // with their simulated sizes

	mu         sync.Mutex
	attempts   int
	copies     int // that were written
	starts     []time.Duration
	reasons    []string
	handedBack int
}

func onBusyHost(t *testing.T, diskSize int64, test func(*busyHost)) {
	synctest.Test(t, func(t *testing.T) {
		h := &busyHost{t: t, top: t.TempDir(), began: time.Now(), diskSize: diskSize, files: map[*os.File]int64{}}
		ids, err := taskid.NewGenerator(strings.Repeat("a", 26))
		must(t, err)
		h.ids = ids

		h.budget = budget.New(budget.Config{Dir: h.top, Bytes: 1 << 50, Measure: h.measure})
		defer h.budget.Close()

		h.cache = newTestCache(Config{Dir: filepath.Join(h.top, "idle"), Budget: h.budget, Remove: (*os.Root).RemoveAll})
		h.cache.gate.maxFills = 2
		defer h.cache.Close()

		test(h)
		if g := &h.cache.gate; len(g.waiting)+len(g.filling)+len(g.claims)+len(g.jobs) > 0 {
			t.Errorf("the gate still has %d waiting, %d filling, %d claims and %d jobs", len(g.waiting), len(g.filling), len(g.claims), len(g.jobs))
		}
	})
}

// measure counts each file that still exists as a whole copy.
func (h *busyHost) measure(string) budget.Disk {
	h.filesMu.Lock()
	defer h.filesMu.Unlock()

	// A file is counted through its descriptor, because its directory may be moving.
	free := h.diskSize - h.otherBytes
	for f, bytes := range h.files {
		if info, err := f.Stat(); err == nil && info.Sys().(*syscall.Stat_t).Nlink > 0 {
			free -= bytes
		}
	}
	return budget.Disk{TotalBytes: h.diskSize, FreeBytes: free}
}

// run runs one attempt of an owner's list, and returns an error if it was stopped or its copy did not fit.
func (h *busyHost) run(ctx context.Context, owner string, slots int, took time.Duration) error {
	return h.runWith(ctx, copyBytes, owner, slots, took)
}

// runWith is like run for a file of any size. Like a master, it offers a task again that was handed back.
func (h *busyHost) runWith(ctx context.Context, bytes int64, owner string, slots int, took time.Duration) error {
	id := h.ids.Next()
	for ctx.Err() == nil {
		h.mu.Lock()
		h.attempts++
		a := &execution.Attempt{Task: &tasks.Task{}, ID: id, Run: id, CallerID: owner, N: uint32(h.attempts), Slots: slots, Waiting: h.noteReason}
		h.mu.Unlock()

		if err := h.attempt(ctx, a, bytes, owner, took); !errors.Is(err, ErrNoSpace) {
			return err
		}

		h.mu.Lock()
		h.handedBack++
		h.mu.Unlock()
		time.Sleep(time.Second)
	}
	return ctx.Err()
}

func (h *busyHost) attempt(ctx context.Context, a *execution.Attempt, bytes int64, owner string, took time.Duration) error {
	ctx, use := h.budget.Begin(ctx, budget.RunID{Master: owner})
	defer use.End()

	list := &List{}
	plan := NewPlan(nil)
	if err := plan.Add(&Entry{Name: "data", Mode: 0o600, Bytes: bytes, Content: uint64(bytes), list: list}); err != nil {
		return err
	}

	pass, err := h.cache.Admit(ctx, Request{Job: Job{Owner: owner}, Plan: plan, Need: Need{Attempt: a, MustStay: h.mustStay}})
	if err != nil {
		return err
	}

	path := filepath.Join(h.top, fmt.Sprint("attempt-", a.N))
	defer os.RemoveAll(path)
	if err := h.fill(ctx, pass, path, bytes); err != nil {
		pass.Dir.Abandon()
		return err
	}

	h.mu.Lock()
	h.starts = append(h.starts, time.Since(h.began))
	h.mu.Unlock()

	time.Sleep(took)
	pass.Dir.Return(ctx)
	return nil
}

func (h *busyHost) fill(ctx context.Context, pass *Pass, path string, bytes int64) error {
	defer pass.Filled()

	d := pass.Dir
	if !d.MoveTo(path) {
		if err := os.Mkdir(path, 0o700); err != nil {
			return err
		}
	}

	if d.Lacks("data") {
		time.Sleep(time.Second)

		h.mu.Lock()
		defer h.mu.Unlock()

		budget.EnsureFree(ctx, bytes)
		if h.measure("").FreeBytes < bytes {
			return errFullDisk
		}

		h.copies++
		f, err := os.Create(filepath.Join(path, "data"))
		if err != nil {
			return err
		}
		h.t.Cleanup(func() { f.Close() })

		h.filesMu.Lock()
		h.files[f] = bytes
		h.filesMu.Unlock()
	}
	return d.Seal()
}

var errFullDisk = errors.New("no space left")

func (h *busyHost) noteReason(reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if !slices.Contains(h.reasons, reason) {
		h.reasons = append(h.reasons, reason)
	}
}

// runList runs the tasks of a list on some slots.
func (h *busyHost) runList(owner string, slots, count int, took func() time.Duration) {
	queue := make(chan time.Duration, count)
	for range count {
		queue <- took()
	}
	close(queue)

	var wg sync.WaitGroup
	for range slots {
		wg.Go(func() {
			for d := range queue {
				if err := h.run(h.t.Context(), owner, 1, d); err != nil {
					h.t.Errorf("a task of %s has failed: %v", owner, err)
				}
			}
		})
	}
	wg.Wait()
}

func always(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

func TestTasksWaitForDiskSpace(t *testing.T) {
	onBusyHost(t, 11*copyBytes, func(h *busyHost) {
		h.runList("ann", 24, 24, always(time.Minute))

		if h.copies < 8 || h.copies > 10 || h.handedBack == 0 {
			h.t.Errorf("%d copies were made, and %d attempts handed back; want 8 to 10, and some", h.copies, h.handedBack)
		}
	})
}

func TestFirstTaskStartsBeforeOtherCopiesAreMade(t *testing.T) {
	onBusyHost(t, 1<<40, func(h *busyHost) {
		h.runList("ann", 32, 32, always(time.Minute))

		if first, last := h.starts[0], h.starts[31]; first != time.Second || last != 16*time.Second {
			h.t.Errorf("the tasks started from %v to %v, want two each second", first, last)
		}
	})
}

func TestShortTasksShareFewCopies(t *testing.T) {
	onBusyHost(t, 1<<40, func(h *busyHost) {
		h.runList("ann", 128, 256, always(10*time.Millisecond))

		if h.copies > 6 {
			h.t.Errorf("%d copies were made, want a few", h.copies)
		}
	})
}

func TestEstimateOnlyDelays(t *testing.T) {
	onBusyHost(t, copyBytes, func(h *busyHost) { // the copy fits, but the reserve does not
		ctx := h.t.Context()
		go h.run(ctx, "ann", 1, 5*time.Minute)
		time.Sleep(time.Minute)
		synctest.Wait()
		if len(h.starts) != 1 {
			h.t.Fatal("an idle worker has not tried")
		}

		if err := h.run(ctx, "bob", 0, 0); err != errFullDisk || time.Since(h.began) > 2*time.Minute {
			h.t.Errorf("a task without a slot got %v after %v, want it to try at once", err, time.Since(h.began))
		}

		soon, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		if err := h.run(soon, "bob", 1, 0); err != context.DeadlineExceeded {
			h.t.Errorf("a task that is stopped while it waits got %v", err)
		}

		if err := h.run(ctx, "bob", 1, 0); err != nil || time.Since(h.began) < 5*time.Minute {
			h.t.Errorf("a task with a slot got %v after %v, want it to succeed after the first", err, time.Since(h.began))
		}
	})
}

func TestRandomListsFitSmallDisks(t *testing.T) {
	for seed := range uint64(suite.Size(12, 300)) {
		random := rand.New(rand.NewPCG(seed, 0))
		onBusyHost(t, copyBytes+random.Int64N(6*copyBytes), func(h *busyHost) {
			h.mustStay = seed%2 == 0

			// A process that may come from the task causes a renewal, which drops the file because the test keeps it open.
			h.cache.watchProcesses = reportSurvivors(seed%3 == 0)

			var wg sync.WaitGroup
			for owner := range 1 + random.IntN(3) {
				own := rand.New(rand.NewPCG(seed, uint64(owner+1)))
				wg.Go(func() {
					h.runList(fmt.Sprint("owner ", owner, " of seed ", seed), 1+own.IntN(12), 20, func() time.Duration {
						return time.Duration(own.Int64N(int64(5 * time.Second)))
					})
				})
			}
			wg.Wait()
		})
	}
}

func TestDownloadsAreClaimedOnce(t *testing.T) {
	onBusyHost(t, 4*copyBytes, func(h *busyHost) {
		for i, c := range []struct {
			blob string
			want error
		}{{"a", nil}, {"b", ErrNoSpace}, {"a", nil}, {"a", ErrNoSpace}} {
			ctx, use := h.budget.Begin(h.t.Context(), budget.RunID{})
			defer use.End()

			a := &execution.Attempt{Task: &tasks.Task{}, ID: h.ids.Next(), Slots: 1}
			if err := h.cache.Claim(ctx, Need{Attempt: a, Blobs: map[string]int64{c.blob: copyBytes}, CopyBytes: copyBytes}); !errors.Is(err, c.want) {
				h.t.Errorf("claim %d, for the blob %s, gives %v, want %v", i, c.blob, err, c.want)
			}
		}
	})
}
