package dircache

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
)

// rig is a cache whose builds take a second.
type rig struct {
	*Cache
	t      *testing.T
	budget *budget.Budget
	files  int // that a build makes
	builds atomic.Int32
}

const plenty = 1 << 30

func newRig(t *testing.T, dir string, limit int64) *rig {
	r := &rig{t: t, budget: budget.New(budget.Config{Bytes: limit}), files: 2}
	r.Cache = New(Config{Dir: dir, Kind: budget.Setup, Budget: r.budget, NoSync: true})
	t.Cleanup(r.Close)

	r.Sweep()
	return r
}

func (r *rig) build(_ context.Context, b *Build) error {
	r.builds.Add(1)
	time.Sleep(time.Second)

	for n := range r.files {
		if err := os.WriteFile(filepath.Join(Kept(b.Dir()), strconv.Itoa(n)), make([]byte, 4096), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// hold acquires an entry, and checks the number of builds so far.
func (r *rig) hold(key string, wantBuilds int32) *Hold {
	r.t.Helper()

	h, err := r.Acquire(r.t.Context(), &Request{Key: key, Label: "label " + key, Build: r.build})
	if got := r.builds.Load(); err != nil || got != wantBuilds {
		r.t.Fatalf("Acquire(%s) = %v after %d builds, want %d builds", key, err, got, wantBuilds)
	}
	return h
}

func (r *rig) wantDirs(want ...string) {
	r.t.Helper()
	synctest.Wait()

	if got, _ := fs.Glob(os.DirFS(r.cfg.Dir), "*"); !slices.Equal(got, want) {
		r.t.Errorf("the cache has %q, want %q", got, want)
	}
}

func TestLeastRecentlyUsedEntryGoesFirstAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		a := r.hold("a", 1)
		r.hold("b", 2).Release()
		time.Sleep(time.Minute)
		a.Release()

		r = newRig(t, r.cfg.Dir, r.UnusedBytes()-1)
		r.wantDirs("a-1")
		if e := r.Entries()[0]; e.Label != "label a" || !e.LastUse.Equal(time.Now()) {
			t.Errorf("the entry is %+v, want its label and its last use", e)
		}
	})
}

func TestRunKeepsAnExclusiveEntryForItsNextTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 0)
		run := budget.RunID{Master: "m"}

		for range 3 {
			ctx, attempt := r.budget.Begin(t.Context(), run)
			h, err := r.Acquire(ctx, &Request{Key: "a", Exclusive: true, Build: r.build})
			if err != nil {
				t.Fatal(err)
			}

			h.Release()
			attempt.End()
			time.Sleep(stayTime)
			r.wantDirs("a-1")
		}

		r.budget.EndRun(run)
		r.wantDirs()
	})
}

func TestDeletedEntryIsReplacedWhileItIsHeld(t *testing.T) {
	for _, path := range []string{"", "a-1", "a-1/ready", "a-1/kept", "a-1/kept/1"} {
		synctest.Test(t, func(t *testing.T) {
			t.Logf("delete %q", path)
			r := newRig(t, t.TempDir(), plenty)
			damaged := r.hold("a", 1)
			os.RemoveAll(filepath.Join(r.cfg.Dir, path))

			r.hold("a", 2)
			damaged.Release()
			r.wantDirs("a-2")
		})
	}
}

func TestDeletedEntryIsNotListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		r.hold("a", 1).Release()
		os.RemoveAll(r.cfg.Dir)

		if got := r.Entries(); len(got) > 0 || r.UnusedBytes() > 0 {
			t.Errorf("Entries = %+v, UnusedBytes = %d; want nothing", got, r.UnusedBytes())
		}
	})
}

func TestLargeEntryIsCountedAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		r.files = fewFiles + 1
		os.Remove(filepath.Join(Kept(r.hold("a", 1).Dir()), "7"))

		r.hold("a", 1).Suspect()
		r.hold("a", 2)
	})
}

func TestLargeEntryWithoutItsMainPartIsReplacedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		r.cfg.Main = "0"
		r.files = fewFiles + 1

		os.Remove(filepath.Join(Kept(r.hold("a", 1).Dir()), r.cfg.Main))
		r.hold("a", 2)
	})
}

func TestBuildRunsAgainIfTheCacheIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		time.AfterFunc(time.Second/2, func() { os.RemoveAll(r.cfg.Dir) })
		r.hold("a", 2)
	})
}

func TestBuildThatSucceedsWithoutCallersIsUnused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()

		r.Acquire(ctx, &Request{Key: "a", Build: r.build})
		r.wantDirs()
	})
}

func TestConcurrentBuildsOnAFullDiskAllRunAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		r.hold("held", 1)
		r.hold("unused", 2).Release()

		var wg sync.WaitGroup
		for key, takes := range map[string]time.Duration{"a": time.Second, "b": time.Minute} {
			build := func(ctx context.Context, b *Build) error {
				if r.UnusedBytes() == 0 {
					return r.build(ctx, b)
				}
				time.Sleep(takes)
				return ErrFull
			}
			wg.Go(func() { r.Acquire(t.Context(), &Request{Key: key, Build: build}) })
		}

		wg.Wait()
		r.wantDirs("a-1", "b-1", "held-1")
	})
}

func TestChangeUpdatesTheSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		h := r.hold("a", 1)
		before := r.Stats().Bytes
		h.Change(t.Context(), func() error { return os.Remove(filepath.Join(Kept(h.Dir()), "0")) })

		r = newRig(t, r.cfg.Dir, plenty)
		r.hold("a", 0)
		if got := r.Stats().Bytes; got != before/2 {
			t.Errorf("the entry has %d bytes, want %d", got, before/2)
		}
	})
}

func TestRestartDuringAChangeRemovesTheEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), plenty)
		r.hold("a", 1).Change(t.Context(), func() error {
			newRig(t, r.cfg.Dir, plenty).wantDirs()
			return nil
		})
	})
}

func TestSetupOfRelease4IsTakenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		os.MkdirAll(filepath.Join(dir, "a-1", "kept", "files"), 0o700)
		os.WriteFile(filepath.Join(dir, "a-1", "ready"), []byte("4096\n"), 0o600)
		os.MkdirAll(filepath.Join(dir, "unfinished-1", "kept"), 0o700)
		os.MkdirAll(filepath.Join(dir, "trash-X", "kept"), 0o700)

		r := newRig(t, dir, plenty)
		r.hold("a", 0).Release()
		r.wantDirs("a-1")
	})
}

func TestEntryAboveTheLimitServesASeriesOfJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 0)
		for range 3 {
			r.hold("a", 1).Release()
			time.Sleep(stayTime - time.Second)
		}

		time.Sleep(time.Second)
		r.wantDirs()

		r.hold("a", 2).Release()
		r.budget.MakeRoom(1)
		r.wantDirs()
	})
}
