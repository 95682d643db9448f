package environment_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/test/harness/suite"
)

// projectWorker runs shell lines in a project with real processes. The lines use only the shell, as the image has no more.
type projectWorker struct {
	t       *testing.T
	kind    workerKind
	state   string
	project string // its directory exists, and the project does not
	layer   []byte

	// For the next start.
	cacheBytes int64
	env        map[string]string

	budget *budget.Budget
	work   workdir.Config
	stop   func()
}

type workerKind struct {
	mounts, image, otherUser bool
	setup                    string
}

var workerKinds = map[string]workerKind{
	"plain":                {},
	"mounts":               {mounts: true},
	"other user":           {mounts: true, otherUser: true},
	"setup":                {mounts: true, setup: "echo >~/of-setup"},
	"setup without mounts": {otherUser: true, setup: "echo >~/of-setup"},
	"image":                {mounts: true, image: true},
	"image and setup":      {mounts: true, image: true, setup: "echo >~/of-setup"},
}

func onAllWorkers(t *testing.T, test func(*testing.T, *projectWorker)) {
	for name, kind := range workerKinds {
		t.Run(name, func(t *testing.T) { test(t, newProjectWorker(t, kind)) })
	}
}

func newProjectWorker(t *testing.T, kind workerKind) *projectWorker {
	w := &projectWorker{t: t, kind: kind, state: t.TempDir(), project: t.TempDir() + "/p", cacheBytes: 1 << 30}
	os.Chmod(filepath.Dir(w.state), 0o755) // for tasks of another user

	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil && kind.mounts {
		t.Skip(why)
	}
	if kind.image {
		w.layer = shellLayer(t)
	}

	w.start()
	t.Cleanup(func() {
		w.stop()
		taskfs.RemoveAll(w.state)
	})
	return w
}

func (w *projectWorker) start() {
	w.budget = budget.New(budget.Config{Dir: w.state, Bytes: w.cacheBytes})
	w.work = workdir.Config{Root: w.state + "/work", HomeCaches: workdir.NewHomeCaches(w.state+"/homes", w.state+"/cache-dirs", w.budget, nil)}
	w.work.Env = w.env
	w.work.AllowsVariable = func(name string) bool { return name != "REFUSED" }
	if w.kind.otherUser && suite.Has(suite.OtherUsers) {
		w.work.User = &process.User{Name: "nobody", UID: 65534, GID: 65534}
	}
	if w.kind.mounts {
		w.work.Projects = workdir.NewProjects(w.work.Root, w.work.User, []string{w.state})
	}

	images := rootfs.New(rootfs.Config{Dir: w.state + "/images", User: w.work.User, Temporary: true})
	cache := environment.New(environment.Config{Root: w.state + "/env", Work: w.work, Images: images, Temporary: true})
	w.work.Environments = cache

	w.stop = func() {
		cache.Close()
		images.Close()
		w.work.HomeCaches.Close()
		w.budget.Close()
	}
}

func (w *projectWorker) attempt(line string) *execution.Attempt {
	task := &tasks.Task{Kind: tasks.Command, Shell: line, Added: tasks.Added{Owner: "ann", Project: &tasks.Project{Path: w.project}}}
	if w.kind.setup != "" {
		task.Setup = &tasks.Setup{Line: w.kind.setup}
	}
	if w.kind.image {
		layer := tasks.Content{Blob: fmt.Sprintf("%x", sha256.Sum256(w.layer)), Size: int64(len(w.layer))}
		task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{{Platform: tasks.Platform, Layers: []tasks.Content{layer}}}}
	}

	return &execution.Attempt{
		Task:   task,
		ID:     newTaskID(),
		Stdout: new(bytes.Buffer),
		Stderr: new(bytes.Buffer),
		Keep:   func(string) (tasks.Content, error) { return tasks.Content{}, nil },
		Open: func(context.Context, *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(w.layer)), nil
		},
	}
}

// run runs an attempt, which must succeed. It calls meanwhile after the program, while the attempt still runs.
func (w *projectWorker) run(a *execution.Attempt, meanwhile func()) (printed string, cause tasks.Cause) {
	w.t.Helper()

	out := w.outcome(a, meanwhile)
	if out.Code != tasks.OK {
		w.t.Fatalf("%q ends with %+v and %q", a.Task.Shell, out, a.Stderr)
	}
	return strings.Join(strings.Fields(fmt.Sprint(a.Stdout)), " "), out.Cause.OrZero()
}

func (w *projectWorker) outcome(a *execution.Attempt, meanwhile func()) tasks.Outcome {
	return workdir.Run(w.t.Context(), &w.work, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
		exit, err := process.Run(w.t.Context(), s)
		if err != nil {
			return process.Failure(w.t.Context(), err)
		}
		meanwhile()
		return exit.Outcome(w.t.Context())
	})
}

func (w *projectWorker) print(line string) string {
	w.t.Helper()
	printed, _ := w.run(w.attempt(line), func() {})
	return printed
}

func (w *projectWorker) want(line, want string) {
	w.t.Helper()
	if got := w.print(line); got != want {
		w.t.Errorf("%q prints %q, want %q", line, got, want)
	}
}

// existing returns a line that prints those of the names that HOME has.
func existing(names string) string {
	return `cd; for f in ` + names + `; do if [ -e $f ]; then echo $f; fi; done`
}

func TestOnlyCachesInHomeOutlastTaskAndAgent(t *testing.T) {
	const lasting = ".cache/x go/pkg/mod/x .npm/_cacache/x .cargo/registry/x .cargo/git/x .cargo/.package-cache .gradle/caches/x .gradle/wrapper/x"
	const others = " .profile .npm/_npx go/x .cargo/credentials.toml .gradle/gradle.properties"

	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		w.print(`cd; for f in ` + lasting + others + `; do echo >$f || exit; done`)
		w.want(existing(lasting+others), lasting)

		w.stop()
		w.start()
		w.want(existing(lasting+others), lasting)
	})
}

func TestTaskCannotLockTheCacheOfLaterOnes(t *testing.T) {
	w := newProjectWorker(t, workerKind{otherUser: true})

	w.print(`chmod 0 ~/.cache/`)
	w.want(`stat -c %a ~/.cache/`, "700")
}

func TestCachesServeOneOwnerAndProject(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	w.print("echo >~/.cache/x")

	for name, change := range map[string]func(*tasks.Task){
		"owner":   func(t *tasks.Task) { t.Owner = "bob" },
		"project": func(t *tasks.Task) { t.Project.Path += "2" },
	} {
		a := w.attempt(existing(".cache/x"))
		change(a.Task)
		if got, _ := w.run(a, func() {}); got != "" {
			t.Errorf("a task with another %s finds %s", name, got)
		}
	}

	if entries := w.budget.Entries(); len(entries) != 1 || entries[0].Label != w.project {
		t.Errorf("the budget has %+v, want only the caches that have files", entries)
	}
}

func TestCachesAreSharedAndStayWhileInUse(t *testing.T) {
	w := newProjectWorker(t, workerKind{})

	w.run(w.attempt("echo >~/.cache/x"), func() {
		w.want(existing(".cache/x"), ".cache/x")
		if removed := w.budget.Clear(); len(removed) > 0 {
			t.Errorf("Clear removes %+v while a task runs", removed)
		}
	})
	w.want(existing(".cache/x"), ".cache/x")
}

func TestCachesCountAndAreCleared(t *testing.T) {
	w := newProjectWorker(t, workerKind{otherUser: true})
	w.print("echo >~/.cache/x")
	w.print("rm ~/.cache/x; cd $GOMODCACHE && mkdir m && head -c 1000000 /dev/urandom >m/f && chmod -R a-w m")

	w.stop()
	w.start()
	entries := w.budget.Entries()
	if len(entries) != 1 || entries[0].Kind != budget.Home || !strings.HasPrefix(entries[0].Label, "shared") || entries[0].Bytes < 1e6 {
		t.Fatalf("the budget has %+v, want the shared caches with their size", entries)
	}

	w.budget.Clear()
	if left, _ := os.ReadDir(w.state + "/homes"); len(left) > 0 {
		t.Errorf("Clear has left %v", left)
	}
}

func TestPathsOfCachesStayTheSame(t *testing.T) {
	for line, kind := range map[string]workerKind{"echo $HOME": {mounts: true}, "echo $GOMODCACHE": {}} {
		w := newProjectWorker(t, kind)
		first := w.print("echo >~/.cache/x; " + line)

		next := w.attempt(line)
		next.N = 2
		if got, _ := w.run(next, func() {}); got != first || got == "" {
			t.Errorf("%q prints %q and then %q", line, first, got)
		}
	}
}

func TestOwnGoPathKeepsItsModules(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	a := w.attempt("echo $GOMODCACHE")
	a.Task.Env = map[string]string{"GOPATH": "/var/tmp/go"}

	if got, _ := w.run(a, func() {}); got != "" {
		t.Errorf("GOMODCACHE is %s, want none", got)
	}
}

func TestCachesLastBesideThoseOfSetup(t *testing.T) {
	const setup = "mkdir -p ~/.cache/model ~/go/pkg/mod; echo new >~/.cache/model/f"
	w := newProjectWorker(t, workerKind{otherUser: true})
	w.print("mkdir ~/.cache/model; echo old >~/.cache/model/f; echo early >~/.cache/early")

	w.kind.setup = setup
	w.want("cat ~/.cache/model/f ~/.cache/early; echo $GOMODCACHE; echo changed >~/.cache/model/f; mkdir ~/.cache/own", "new early")
	w.print("echo kept >~/.cache/own/f")
	w.want("cat ~/.cache/model/f ~/.cache/own/f", "new kept")
}

func TestReturnedLinkIntoHomeFailsTheTask(t *testing.T) {
	for line, fails := range map[string]bool{
		"cp -r ~/.cache/pip saved":                        true,
		"cp -r ~/.cache saved":                            true,
		"mkdir saved; cp -r ~/.cache/. saved":             true,
		"cp -r ~/.cargo saved":                            true,
		"echo >~/result; ln -s ~/result result":           true,
		"cp -RL ~/.cache/pip saved":                       false,
		"mkdir -p ~/.cache/a/b; ln -s ~/.cache/a/b build": false,
		"ln -s $(realpath ~/.cache)/tool/out out":         false,
		"echo >a; ln -s $PWD/a b; ln -s /bin/sh sh":       false,

		"echo >~/python; mkdir -p v/bin; echo >v/pyvenv.cfg; ln -s ~/python v/bin/python": false,
	} {
		for _, kind := range []string{"plain", "mounts"} {
			t.Run(kind+"/"+line, func(t *testing.T) {
				w := newProjectWorker(t, workerKinds[kind])
				out := w.outcome(w.attempt(line), func() {})

				isRefused := out.Code == tasks.Failed && strings.Contains(out.Text, "cp -RL")
				if fails && !isRefused || !fails && out.Code != tasks.OK {
					t.Errorf("the task ends with %v and %q, want it to fail for a link: %t", out.Code, out.Text, fails)
				}
			})
		}
	}
}

func TestResultInHomeIsNamed(t *testing.T) {
	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		for line, want := range map[string]string{
			"cd; echo >out.csv": "~/out.csv",
			"echo >out.csv; echo >~/.hidden; echo >~/go/pkg/mod/x; echo >$TMPDIR/x; echo >/dev/null; /bin/sh -c :": "",
		} {
			if _, cause := w.run(w.attempt(line), func() {}); cause.StrayFile != want {
				t.Errorf("after %q the stray file is %q, want %q", line, cause.StrayFile, want)
			}
		}
	})
}

func TestResultBesideProjectIsNamed(t *testing.T) {
	for name, kind := range workerKinds {
		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, kind)
			os.Mkdir(w.project, 0o755)
			os.Chmod(filepath.Dir(w.project), os.ModeSticky|0o755)
			if u := w.work.User; u != nil {
				os.Chown(filepath.Dir(w.project), int(u.UID), int(u.GID))
			}
			if kind.image {
				w.project = "/p"
			}

			unnamed := "../other.csv"
			if !kind.mounts {
				unnamed = "~/other.csv"
			}

			for _, c := range []struct{ line, want string }{
				{"echo >../.hidden", ""},
				{"echo >../out.csv", "../out.csv"},
				{"cd ..; echo >other.csv", unnamed},
			} {
				if _, cause := w.run(w.attempt(c.line), func() {}); cause.StrayFile != c.want {
					t.Errorf("after %q the stray file is %q, want %q", c.line, cause.StrayFile, c.want)
				}
			}
		})
	}
}

func TestPathInLineIsNamedIfTaskHasWrittenIt(t *testing.T) {
	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		dir := t.TempDir()
		os.Chmod(dir, 0o777)
		if w.kind.image {
			dir = "/tmp"
		}

		for _, c := range []struct{ line, want string }{
			{": --out=DIR/out.csv DIR", ""},
			{"echo >DIR/out.csv", dir + "/out.csv"},
			{"echo again >'DIR/out.csv'", dir + "/out.csv"},
			{"test -e DIR/out.csv; echo >DIR/.hidden", ""},
		} {
			line := strings.ReplaceAll(c.line, "DIR", dir)
			if _, cause := w.run(w.attempt(line), func() {}); cause.StrayFile != c.want {
				t.Errorf("after %q the stray file is %q, want %q", line, cause.StrayFile, c.want)
			}
		}
	})
}
