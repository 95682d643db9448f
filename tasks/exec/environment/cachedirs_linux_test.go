package environment_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
)

// build runs a line with the cache directory "build", and returns what it prints.
func (w *projectWorker) build(line string, changes ...func(*tasks.Task)) string {
	w.t.Helper()

	a := w.attempt(line)
	a.Task.Project.CacheDirs = []string{"build"}
	for _, change := range changes {
		change(a.Task)
	}

	printed, _ := w.run(a, func() {})
	return printed
}

func TestCacheDirKeepsItsPathWhenSetupChanges(t *testing.T) {
	for name, kind := range map[string]workerKind{"mounts": {mounts: true}, "plain": {}, "other user": {otherUser: true}} {
		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, kind)
			want := w.build("pwd -P | tee build/path")

			// Like a virtualenv, the setup's files work only through the path at which they were made.
			for _, version := range []string{"1", "2", "2", "1"} {
				w.kind.setup = `echo ` + version + ` >version; echo "cat $PWD/version" >tool`
				if got := w.build("pwd -P; cat build/path; sh tool"); got != want+" "+want+" "+version {
					t.Errorf("with setup %s, the task prints %q; want %s twice, and the version", version, got, want)
				}
			}

			w.want("sh tool", "1")
		})
	}
}

func TestCacheDirOutlastsTaskAndAgent(t *testing.T) {
	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		w.build("echo one >build/a")
		w.stop()
		w.start()

		if got := w.build("read text <build/a; echo $text; echo >build/b; echo build/*"); got != "one build/a build/b" {
			t.Errorf("the next task prints %q, want the old file and its own", got)
		}
	})
}

func TestEachOwnerWorktreeAndImageHasOwnCacheDir(t *testing.T) {
	w := newProjectWorker(t, workerKinds["image"])
	changes := map[string]func(*tasks.Task){
		"first":    func(*tasks.Task) {},
		"owner":    func(t *tasks.Task) { t.Owner = "bob" },
		"worktree": func(t *tasks.Task) { t.Project.Path += "2" },
		"image":    func(t *tasks.Task) { t.Image.Name = "other" },
		"host":     func(t *tasks.Task) { t.Image = nil },
	}

	for name, change := range changes {
		w.build("echo >build/"+name, change)
	}
	for name, change := range changes {
		if got := w.build("echo build/*", change); got != "build/"+name {
			t.Errorf("the task %q finds %s, want only its own file", name, got)
		}
	}
}

func TestCacheDirIsEvictedWhole(t *testing.T) {
	w := newProjectWorker(t, workerKind{otherUser: true})

	const fill = "mkdir build/d; head -c 1000000 /dev/zero | tee build/a >build/d/b; chmod 500 build/d"
	inOther := func(t *tasks.Task) { t.Project.Path += "2" }
	w.build(fill)

	isCounted := func(e budget.Entry) bool {
		return e.Kind == budget.CacheDir && e.Label == w.project+"/build" && e.Bytes >= 2e6
	}
	if entries := w.budget.Entries(); !slices.ContainsFunc(entries, isCounted) {
		t.Fatalf("the budget has %+v, want the directory with its size", entries)
	}

	w.build(fill, inOther)

	// Only a restart ends the time for which a used entry stays.
	w.stop()
	w.cacheBytes = 3 << 20
	w.start()
	w.work.HomeCaches.Sweep()
	w.budget.Trim()

	if got := w.build("find build -type f | sort", inOther); got != "build/a build/d/b" {
		t.Errorf("the newer directory has %q, want all of its files", got)
	}
	if got := w.build("find build"); got != "build" {
		t.Errorf("the older directory has %q, want nothing", got)
	}
}

func TestCacheDirStartsEmptyIfFileTimesWereNotRecorded(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	w.build("echo >build/a")

	records, _ := filepath.Glob(w.state + "/homes/*/times")
	if len(records) != 1 {
		t.Fatalf("the worker has the records %q, want one", records)
	}
	if err := os.Mkdir(records[0]+".new", 0o700); err != nil { // the next write fails, as on a full disk
		t.Fatal(err)
	}

	w.build("echo >build/b")
	if got := w.build("find build"); got != "build" {
		t.Errorf("the directory has %q, want nothing", got)
	}
}
