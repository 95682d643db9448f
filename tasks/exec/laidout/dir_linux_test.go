package laidout

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/test/harness/suite"
)

// newTestCache returns a Cache that finds no survivors, whatever else runs on the machine.
func newTestCache(cfg Config) *Cache {
	c := New(cfg)
	c.watchProcesses = reportSurvivors(false)
	return c
}

// reportSurvivors returns a Cache.watchProcesses. With isUnknown, each task may have left a process.
func reportSurvivors(isUnknown bool) func(string) survivorSearch {
	return func(string) survivorSearch {
		return func(string, *process.User) (bool, bool) { return false, isUnknown }
	}
}

// newSealedDir lays out the files sub/0 to sub/49.
func newSealedDir(t *testing.T, c *Cache) *Dir { return newSealedDirWith(t, c, 1) }

// newSealedDirWith is newSealedDir with a value for Entry.Content.
func newSealedDirWith(t *testing.T, c *Cache, content uint64) *Dir {
	plan := NewPlan(nil)
	for i := range 50 {
		must(t, plan.Add(&Entry{Name: fmt.Sprint("sub/", i), Mode: 0o600, Content: content}))
	}

	d := take(t, c, Job{}, plan)
	d.MoveTo(c.cfg.Dir + "-attempt")
	must(t, os.MkdirAll(d.path+"/sub", 0o700))
	for i := range 50 {
		must(t, os.WriteFile(fmt.Sprint(d.path, "/sub/", i), nil, 0o600))
	}
	must(t, d.Seal())
	return d
}

// take admits an attempt that has no other to wait for, and returns its directory.
func take(t *testing.T, c *Cache, job Job, plan *Plan) *Dir {
	t.Helper()
	pass, err := c.Admit(t.Context(), Request{Job: job, Plan: plan, Need: Need{Attempt: &execution.Attempt{Task: &tasks.Task{}, Slots: 1}}})
	must(t, err)
	return pass.Dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func logFallbacks(c *Cache) *fallback.Log {
	log := fallback.New(slog.New(slog.DiscardHandler))
	c.SetFallbacks(log)
	return log
}

func wantFallbacks(t *testing.T, log *fallback.Log, want map[string]uint64) {
	t.Helper()
	for reason, got := range log.Counts() {
		if got != want[reason] {
			t.Errorf("%s is counted %d times, want %d", reason, got, want[reason])
		}
	}
}

func TestUnseenProcessLosesItsWayToTheNextTask(t *testing.T) {
	c := newTestCache(Config{Dir: t.TempDir() + "/idle", Remove: (*os.Root).RemoveAll})
	d := newSealedDir(t, c)

	inside, err := os.OpenRoot(d.path + "/sub")
	must(t, err)
	defer inside.Close()
	written, err := inside.OpenFile("0", os.O_WRONLY, 0)
	must(t, err)
	defer written.Close()

	d.moveToCache()
	must(t, d.renew())
	c.addIdle(t.Context(), d)

	if err := inside.WriteFile("1", []byte("late"), 0o600); err == nil {
		t.Error("the open directory still leads to a file")
	}
	if next := take(t, c, Job{Run: tasks.ID{1}}, d.plan); !next.Lacks("sub/0") || next.Lacks("sub/1") {
		t.Errorf("the next task has %v; want all but the open file", slices.Sorted(maps.Keys(next.has)))
	}
}

func TestDirectoryGivesWayToTheContentsOfItsTask(t *testing.T) {
	full := func(string) budget.Disk { return budget.Disk{TotalBytes: 1 << 20, FreeBytes: 1 << 10} }
	c := newTestCache(Config{Dir: t.TempDir() + "/idle", Remove: (*os.Root).RemoveAll, Budget: budget.New(budget.Config{Bytes: 1 << 20, Measure: full})})
	d := newSealedDir(t, c)
	d.Return(t.Context())

	log := logFallbacks(c)
	take(t, c, Job{}, d.plan)
	if left, err := os.ReadDir(c.cfg.Dir); err != nil || len(left) > 0 {
		t.Errorf("the cache has %v, %v; want nothing", left, err)
	}
	wantFallbacks(t, log, map[string]uint64{"dir_no_space": 1})
}

func TestListWithUnrelatedInputsStopsTakingDirectories(t *testing.T) {
	c := newTestCache(Config{Dir: t.TempDir() + "/idle", Remove: (*os.Root).RemoveAll})
	defer c.Close()
	log := logFallbacks(c)
	c.holds[Job{}]++

	// The first task finds no directory, which is not a miss.
	for i := range uint64(1 + maxMisses) {
		if !c.Helps(Job{}) {
			t.Fatalf("Helps = false after %d tasks, want true", i)
		}
		newSealedDirWith(t, c, 1+i).Return(t.Context())
	}

	if c.Helps(Job{}) {
		t.Errorf("Helps = true after %d misses, want false", maxMisses)
	}
	wantFallbacks(t, log, map[string]uint64{"dir_none_idle": 1, "dir_little_in_common": 1})
}

func TestNewAndDroppedDirectoriesHaveReasons(t *testing.T) {
	c := newTestCache(Config{Dir: t.TempDir() + "/idle", Remove: (*os.Root).RemoveAll})
	log := logFallbacks(c)

	d := newSealedDir(t, c)
	must(t, os.Chmod(d.path, 0o755))
	d.Return(t.Context())

	d = newSealedDir(t, c)
	d.Return(t.Context())
	take(t, c, Job{}, d.plan).Abandon()

	wantFallbacks(t, log, map[string]uint64{"dir_none_idle": 2, "dir_error": 1, "dir_abandoned": 1})
}

func TestLongListStopsScanningASmallDirectory(t *testing.T) {
	c := newTestCache(Config{Dir: suite.DirWithChangeTimes(t) + "/idle", Remove: (*os.Root).RemoveAll})
	defer c.Close()
	c.holds[Job{}]++

	const length = 40
	d := newSealedDir(t, c)
	for i := range length {
		name := fmt.Sprint("sub/", i)
		must(t, os.WriteFile(d.path+"/"+name, []byte("trace"), 0o600))
		if traces := d.Return(t.Context()); !slices.Equal(traces, []string{name}) {
			t.Fatalf("Return = %v, want %s", traces, name)
		}

		d = take(t, c, Job{}, d.plan)
		d.MoveTo(c.cfg.Dir + "-attempt")
		must(t, os.WriteFile(d.path+"/"+name, nil, 0o600))
		must(t, d.Seal())
	}

	if !d.snapshot.IsWatched() {
		t.Errorf("the directory is not watched after %d tasks", length)
	}

	d.Return(t.Context())
	c.release(Job{})
	if d.snapshot.IsWatched() {
		t.Error("the watch outlasts the list")
	}
}

func TestStartingProcessOfAnotherTaskIsNoSurvivor(t *testing.T) {
	sleep, err := exec.LookPath("sleep")
	must(t, err)
	dir := t.TempDir()
	ownName := filepath.Join(dir, filepath.Base(os.Args[0]))
	must(t, os.Symlink(sleep, ownName))

	before := listProcesses(dir)
	fork := &exec.Cmd{Path: ownName, Args: []string{"sleep", "1000"}, Dir: dir}
	must(t, fork.Start())
	defer fork.Wait()
	defer fork.Process.Kill()

	if isUsed, _ := before.findSurvivors(dir, nil); isUsed {
		t.Error("a child with the name of this process counts as a survivor")
	}
}

func TestDirectoryThatHasGrownIsWatched(t *testing.T) {
	c := newTestCache(Config{Dir: t.TempDir() + "/idle", Remove: (*os.Root).RemoveAll})
	defer c.Close()
	c.holds[Job{}]++
	newSealedDir(t, c).Return(t.Context())

	plan := NewPlan(nil)
	for i := range 2 * MinWatchedEntries {
		must(t, plan.Add(&Entry{Name: fmt.Sprint("sub/", i), Mode: 0o600, Content: 1}))
	}

	var d *Dir
	for range 5 {
		d = take(t, c, Job{}, plan)
		d.MoveTo(c.cfg.Dir + "-attempt")
		for name := range plan.entries {
			if d.Lacks(name) {
				must(t, os.WriteFile(filepath.Join(d.path, name), nil, 0o600))
			}
		}
		must(t, d.Seal())
		d.Return(t.Context())
	}

	if !d.snapshot.IsWatched() {
		t.Errorf("a directory with %d entries is still scanned for each task", d.snapshot.Len())
	}
}
