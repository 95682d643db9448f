package environment_test

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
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

// stopAtOutput is a standard output that stops its task at the first write.
type stopAtOutput func()

func (stop stopAtOutput) Write(p []byte) (int, error) {
	stop()
	return len(p), nil
}

func TestCacheDirStartsEmptyAfterBuildCouldNotCleanUp(t *testing.T) {
	const (
		hangs    = "echo started; while :; do sleep 0.1; done"
		ignores  = "trap '' TERM; " + hangs
		cleansUp = "trap 'sleep 0.2; rm build/half; exit 1' TERM; " + hangs
	)

	for name, test := range map[string]struct {
		line   string
		stop   tasks.StopReason
		grace  time.Duration
		isFull bool
		want   string
	}{
		"failure":                  {line: "rm build/half; exit 1", want: "build build/old"},
		"cleanup":                  {line: cleansUp, stop: tasks.StopCancel, want: "build build/old"},
		"cleanup below a shell":    {line: "(" + cleansUp + "); true", stop: tasks.StopCancel, want: "build build/old"},
		"kill":                     {line: hangs, stop: tasks.StopKill, want: "build"},
		"kill by another program":  {line: "kill -9 $$", want: "build"},
		"grace ends":               {line: ignores, stop: tasks.StopCancel, grace: time.Millisecond, want: "build"},
		"grace ends below a shell": {line: "(" + ignores + "); true", stop: tasks.StopCancel, grace: 100 * time.Millisecond, want: "build"},
		"full disk":                {line: "exit 1", isFull: true, want: "build"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, workerKind{})
			w.work.Grace = cmp.Or(test.grace, time.Hour)

			inOther := func(t *tasks.Task) { t.Project.CacheDirs = []string{"other"} }
			w.build("echo >other/old", inOther)
			w.build("echo >build/old")

			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)

			a := w.attempt("echo >build/half; " + test.line)
			a.Task.Project.CacheDirs = []string{"build"}
			a.Stdout = stopAtOutput(func() { cancel(&tasks.StopError{Reason: test.stop}) })
			a.LackedSpace = func(*tasks.Outcome) bool { return test.isFull }

			workdir.Run(ctx, &w.work, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
				exit, err := process.Run(ctx, s)
				if err != nil {
					t.Error(err)
				}
				return exit.Outcome(ctx)
			})

			if got := w.build("find build"); got != test.want {
				t.Errorf("the next task finds %q, want %q", got, test.want)
			}
			if got := w.build("echo other/*", inOther); got != "other/old" {
				t.Errorf("the project's other directory has %q, want its file", got)
			}
		})
	}
}
