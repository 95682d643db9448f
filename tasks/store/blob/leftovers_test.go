package blob

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// leftoverBench is a store in which jobs fail.
type leftoverBench struct {
	*Store
	t    *testing.T
	jobs int
}

// inLeftoverBench runs test in a bubble. Its last argument reopens the store.
func inLeftoverBench(t *testing.T, cfg budget.Config, test func(*testing.T, *leftoverBench, func())) {
	synctest.Test(t, func(t *testing.T) {
		cfg.Dir = filepath.Join(t.TempDir(), "blobs")
		b := &leftoverBench{t: t}

		open := func() {
			var err error
			if b.Store, err = Open(Config{Dir: cfg.Dir, Budget: budget.New(cfg)}); err != nil {
				t.Fatal(err)
			}
		}
		stop := func() {
			b.budget.Close()
			b.Close()
		}

		open()
		defer stop()
		test(t, b, func() { stop(); open() })
	})
}

// fail leaves files of 4 KiB as a new job of a project, and returns their description.
func (b *leftoverBench) fail(project string, names ...string) *Leftovers {
	b.jobs++
	id := taskid.Plus(tasks.ID{}, b.jobs)
	l := &Leftovers{Set: leftover.NewSet(), Project: project, Job: id, Task: id, Until: time.Now().Add(time.Hour)}

	ctx, attempt := b.budget.Begin(b.t.Context(), budget.RunID{})
	defer attempt.End()

	for _, name := range names {
		path := filepath.Join(b.t.TempDir(), name)
		os.WriteFile(path, make([]byte, 4<<10), 0o644) // Leave fails too
		before, _ := os.Stat(path)

		c, err := b.Failures.Leave(ctx, l, path, name)
		if err != nil {
			b.t.Fatal(err)
		}
		if after, _ := os.Stat(b.lookup(c.Blob).path); !os.SameFile(before, after) {
			b.t.Errorf("Leave has copied %s, want it moved", name)
		}
	}
	return l
}

func (b *leftoverBench) want(when string, names ...string) {
	b.t.Helper()
	synctest.Wait()

	var got []string
	for _, e := range b.budget.Entries() {
		got = append(got, e.Label)
	}
	if slices.Sort(got); !slices.Equal(got, names) {
		b.t.Errorf("%s, the cache has %q, want %q", when, got, names)
	}
}

func TestNewestLeftoversOfEachProjectIgnoreTheLimit(t *testing.T) {
	inLeftoverBench(t, budget.Config{Bytes: 1}, func(t *testing.T, b *leftoverBench, _ func()) {
		b.fail("p", "a1", "a2")
		other := b.fail("q", "b1", "b2")
		b.fail("p", "c")
		b.want("after a failure with few changes", "a1", "a2", "b1", "b2", "c")

		b.fail("p", "d1", "d2")
		b.want("after a newer job", "b1", "b2", "d1", "d2")

		b.Failures.Unprotect(other.Set)
		b.want("after a fetch", "d1", "d2")

		time.Sleep(time.Hour)
		b.want("after the time limit")
		if files, _ := os.ReadDir(b.dir); len(files) > 0 {
			t.Errorf("the directory still has %v", files)
		}
	})
}

func TestProtectedLeftoversAreEvictedLast(t *testing.T) {
	inLeftoverBench(t, budget.Config{Bytes: 1 << 20}, func(t *testing.T, b *leftoverBench, _ func()) {
		b.fail("p", "old")
		b.fail("q", "new")
		b.Failures.Unprotect(b.fail("r", "fetched").Set)

		b.budget.MakeRoom(1 << 20)
		b.want("after making room once", "new", "old")
		b.budget.MakeRoom(1)
		b.want("after making room again", "new")
	})
}

func TestNearlyFullDiskKeepsProtectedLeftovers(t *testing.T) {
	for free, want := range map[int64][]string{100 << 20: {"model"}, 1 << 20: nil} {
		measure := func(string) budget.Disk { return budget.Disk{TotalBytes: 100 << 30, FreeBytes: free} }

		inLeftoverBench(t, budget.Config{Bytes: -1, Watch: true, Measure: measure}, func(t *testing.T, b *leftoverBench, _ func()) {
			b.fail("p", "model")

			_, next := b.budget.Begin(t.Context(), budget.RunID{})
			time.Sleep(time.Minute)
			next.End()
			b.want("after the next task", want...)
		})
	}
}

func TestProtectionOfLeftoversSurvivesRestart(t *testing.T) {
	inLeftoverBench(t, budget.Config{Bytes: 1}, func(t *testing.T, b *leftoverBench, restart func()) {
		model := b.fail("p", "model").Set.Blob("model")
		restart()

		time.Sleep(time.Hour - time.Second)
		f, _, err := b.Get(model)
		if err != nil {
			t.Fatalf("Get after a restart = %v", err)
		}
		f.Close()

		time.Sleep(time.Second)
		b.want("after the time limit")
	})
}

func TestNextAttemptRemovesLeftovers(t *testing.T) {
	inLeftoverBench(t, budget.Config{Bytes: 1 << 20}, func(t *testing.T, b *leftoverBench, _ func()) {
		b.fail("p", "a")
		b.Failures.Remove(b.fail("q", "b").Task)
		b.want("at the next attempt", "a")
	})
}

func TestLeftoverThatWasWrittenToIsNotServed(t *testing.T) {
	inLeftoverBench(t, budget.Config{Bytes: 1 << 20}, func(t *testing.T, b *leftoverBench, _ func()) {
		model := b.fail("p", "model").Set.Blob("model")
		os.Chtimes(b.lookup(model).path, time.Time{}, time.Unix(1, 0))

		if f, _, err := b.Get(model); err == nil {
			f.Close()
			t.Error("Get of a changed file succeeds")
		}
	})
}

func TestOnlySyncedLeftoversSurviveReboot(t *testing.T) {
	for name, test := range map[string]struct {
		syncErr     error
		nextBoot    string
		losesMarker bool
		isKept      bool
	}{
		"synced":               {nextBoot: "second", isKept: true},
		"unsynced":             {syncErr: errors.New("power cut"), nextBoot: "second"},
		"unsynced, same boot":  {syncErr: errors.New("agent killed"), nextBoot: "first", isKept: true},
		"marker wasn't synced": {syncErr: errors.New("power cut"), nextBoot: "second", losesMarker: true},
	} {
		t.Run(name, func(t *testing.T) {
			defer func(real func() string) { currentBoot = real }(currentBoot)
			currentBoot = func() string { return "first" }

			inLeftoverBench(t, budget.Config{Bytes: 1 << 20}, func(t *testing.T, b *leftoverBench, restart func()) {
				release := make(chan struct{})
				b.syncFile = func(string) error {
					<-release
					return test.syncErr
				}

				set := b.fail("p", "model").Set // doesn't wait for the disk
				close(release)
				synctest.Wait()

				if test.losesMarker {
					os.Truncate(b.leftoversMarkerOf(set), 0)
				}
				currentBoot = func() string { return test.nextBoot }
				restart()

				if isKept := b.lookup(set.Blob("model")) != nil; isKept != test.isKept {
					t.Errorf("the file is kept: %t, want %t", isKept, test.isKept)
				}
			})
		})
	}
}
