package environment_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/test/harness/suite"
)

const sharedFiles = ".cache/go-build/x .cache/pip/x .cache/uv/x .local/share/uv/python/x go/pkg/mod/x .npm/_cacache/x .cargo/registry/x .cargo/.package-cache .cargo/.package-cache-mutate"

// writing returns a shell command that creates the named files in HOME.
func writing(names string) string { return `cd; for f in ` + names + `; do echo >$f || exit; done` }

func TestProjectsShareOnlyContentAddressedCaches(t *testing.T) {
	const private = " .cache/x .cargo/git/x .gradle/caches/x"

	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		modules := w.print(writing(sharedFiles+private) + "; echo $GOMODCACHE")

		w.project += "2"
		w.want(existing(sharedFiles+private), sharedFiles)
		w.want("echo $GOMODCACHE", modules) // Go recompiles a module whose path has changed
	})
}

func TestNpmLooksForNoUpdateUnlessAsked(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	w.want("echo $npm_config_update_notifier", "false")

	a := w.attempt("echo $npm_config_update_notifier$NPM_CONFIG_UPDATE_NOTIFIER")
	a.Task.Env = map[string]string{"NPM_CONFIG_UPDATE_NOTIFIER": "true"}
	if got, _ := w.run(a, func() {}); got != "true" {
		t.Errorf("a task that asks for the check sees %q, want only its own value", got)
	}
}

func TestSharedCachesAreLinkedBesideThoseOfSetup(t *testing.T) {
	w := newProjectWorker(t, workerKind{setup: "mkdir -p ~/.cache/model"})
	w.print(writing(sharedFiles))

	w.project += "2"
	w.want(existing(sharedFiles), sharedFiles)
}

func TestSharedCachesSeparateOwnersImagesAndUsers(t *testing.T) {
	w := newProjectWorker(t, workerKind{mounts: true, image: true})
	w.print(writing(sharedFiles))

	for name, change := range map[string]func(*tasks.Task){
		"another owner": func(t *tasks.Task) { t.Owner = "bob" },
		"another image": func(t *tasks.Task) { t.Image.Name = "other" },
		"no image":      func(t *tasks.Task) { t.Image = nil },
	} {
		a := w.attempt(existing(sharedFiles))
		change(a.Task)
		if got, _ := w.run(a, func() {}); got != "" {
			t.Errorf("a task with %s finds %s", name, got)
		}
	}

	suite.Requires(t, suite.OtherUsers)
	w = newProjectWorker(t, workerKind{})
	w.print(writing(sharedFiles))
	w.work.User = &process.User{Name: "nobody", UID: 65534, GID: 65534}
	w.want(existing(sharedFiles), "")
}

func TestSharedCachesGoByDigestOfImage(t *testing.T) {
	w := newProjectWorker(t, workerKind{mounts: true, image: true})
	run := func(name, digest, line string) string {
		a := w.attempt(line)
		a.Task.Image.Name = name
		a.Task.Image.Digest = digest
		printed, _ := w.run(a, func() {})
		return printed
	}
	run("./image.tar", "sha256:1", writing(sharedFiles+" .cache/x"))

	if got := run("./image.tar", "sha256:2", existing(sharedFiles+" .cache/x")); got != ".cache/x" {
		t.Errorf("a task with another image of the same name finds %q, want only the project's own cache", got)
	}
	if got := run("app:1", "sha256:1", existing(sharedFiles)); got != sharedFiles {
		t.Errorf("a task with the same image under another name finds %q, want %q", got, sharedFiles)
	}
}

func TestSharedCachesStayWhileAnyProjectUsesThem(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	first := w.project

	w.run(w.attempt(writing(sharedFiles)), func() {
		w.project = first + "2"
		w.want(existing(sharedFiles), sharedFiles)

		w.project = first
		w.print("true")
		if links, _ := filepath.Glob(w.state + "/homes/*/kept/cache/uv/x"); len(links) != 1 {
			t.Errorf("after another task ended, the running task has the links %v, want one", links)
		}
		if removed := w.budget.Clear(); len(removed) > 0 {
			t.Errorf("Clear removes %+v while a task runs", removed)
		}
	})
}

func TestProjectHasNoLinksToSharedCachesBetweenTasks(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	w.print(writing(sharedFiles + " .cache/x"))

	filepath.WalkDir(w.state+"/homes", func(path string, e os.DirEntry, err error) error {
		if err == nil && e.Type() == os.ModeSymlink {
			t.Errorf("%s is left, and would dangle after an eviction", path)
		}
		return err
	})
}

func TestSharedCachesWorkAfterTheyAreDeleted(t *testing.T) {
	for name, line := range map[string]string{
		"links":   "rm -rf ~/.cache/* ~/.npm",
		"targets": "cd; rm -rf $(realpath .cache/uv .npm/_cacache) $GOMODCACHE",
	} {
		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, workerKind{otherUser: true})
			w.run(w.attempt(line), func() { w.print(writing(sharedFiles)) })

			w.project += "2"
			w.want(existing(sharedFiles), sharedFiles)
		})
	}
}

// leaveCachesOfRelease10 creates the entry that release 10 kept for the current project. Its files contain text.
func (w *projectWorker) leaveCachesOfRelease10(text string) {
	key := sha256.Sum256(fmt.Appendf(nil, "owner %q\nproject %q\n", "ann", w.project))
	entry := fmt.Sprintf("%s/homes/%x-1", w.state, key[:16])

	for name := range strings.FieldsSeq("cache/go-build/x go/x cargo/x cargo.lock") {
		file := filepath.Join(entry, "kept", name)
		os.MkdirAll(filepath.Dir(file), 0o700)
		os.WriteFile(file, []byte(text+"\n"), 0o600)
	}
	os.WriteFile(entry+"/ready", []byte("4096\n"), 0o600)
}

func TestCachesOfRelease10AreAdoptedOrStayInUse(t *testing.T) {
	const read = "cat ~/.cache/go-build/x $GOMODCACHE/x ~/.cargo/registry/x; realpath ~/.cargo/.package-cache"

	w := newProjectWorker(t, workerKind{})
	base := w.project
	for _, name := range []string{"a", "b"} {
		w.project = base + name
		w.leaveCachesOfRelease10(name)
	}

	w.project = base + "a"
	lock := w.print("realpath ~/.cargo/.package-cache")
	for _, c := range []struct{ project, want string }{{"a", "a a a "}, {"b", "b b b "}, {"new", "a a a "}} {
		w.project = base + c.project
		w.want(read, c.want+lock)
	}

	if entries := w.budget.Entries(); len(entries) != 2 {
		t.Errorf("the budget has %+v, want the shared caches and those of b", entries)
	}
}

func TestPackagesInNpmCacheOfRelease11AreKept(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	shared := w.print(`cd $GOMODCACHE/..; rmdir npm-cacache; mkdir -p npm/_cacache npm/_npx; echo package >npm/_cacache/x; pwd`)

	w.want("cat ~/.npm/_cacache/x; [ ! -e "+shared+"/npm ]", "package")
}

func TestUVGetsTheRealPathOfItsCache(t *testing.T) {
	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		setting := w.print(`read line <~/.config/uv/uv.toml; echo $line`)
		dir := strings.TrimPrefix(setting, "cache-dir = ")
		w.want("if [ ! -h "+dir+" ] && [ "+dir+" -ef ~/.cache/uv ]; then echo real; fi", "real")
	})
}

func TestUVsPythonsHaveOnePathInAllProjects(t *testing.T) {
	const line = "echo $UV_PYTHON_INSTALL_DIR"

	w := newProjectWorker(t, workerKind{})
	dir := w.print("echo python >~/.local/share/uv/python/x; " + line)
	w.project += "2"
	w.want(line+"; cat $UV_PYTHON_INSTALL_DIR/x", dir+" python")

	w.kind.setup = "mkdir -p ~/.local/share/uv/python" // uv must find the setup's Pythons
	w.want(line, "")
}

func TestTasksShareTheLocksOfUVsScripts(t *testing.T) {
	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		run := func(line string) string {
			a := w.attempt(line)
			a.Task.Inputs = []tasks.Input{input("tools/a.py", "# /// script\n# ///\n"), input("plain.py", "pass\n")}
			printed, _ := w.run(a, func() {})
			return printed
		}

		want := "shared"
		if !w.kind.mounts { // each copy has another path, and so another environment
			want = ""
		}
		run(`echo >$TMPDIR/other; for f in $TMPDIR/uv-*.lock; do echo shared >>$f; done`)
		if got := run(`for f in $TMPDIR/*; do if read line <$f; then echo $line; fi; done`); got != want {
			t.Errorf("the next task reads %q in its TMPDIR, want %q", got, want)
		}
	})
}

func TestOwnUVSettingsStay(t *testing.T) {
	for name, kind := range workerKinds {
		if kind.image { // the image has no mkdir
			continue
		}

		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, kind)
			w.kind.setup = ""
			a := w.attempt(existing(".config"))
			a.Task.Env = map[string]string{"XDG_CACHE_HOME": "/var/tmp/cache"}
			if got, _ := w.run(a, func() {}); got != "" {
				t.Errorf("a task with XDG_CACHE_HOME finds %s", got)
			}

			w.kind.setup = "mkdir -p ~/.config/uv; echo own >~/.config/uv/uv.toml"
			w.want("cat ~/.config/uv/uv.toml", "own")

			w.kind.setup = "mkdir -p ~/.cache/uv"
			w.want(existing(".config"), "")
		})
	}
}

func TestLinkOfKilledAgentGivesWayToProjectsOwnCache(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	link, target, _ := strings.Cut(w.print("echo $(realpath ~/.cache)/pip $(realpath ~/.cache/pip)"), " ")
	w.print(writing(".cache/x"))
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}

	a := w.attempt("cp -r .cache/. ~/.cache && cat ~/.cache/pip/wheel")
	a.Task.Inputs = []tasks.Input{input(".cache/pip/wheel", "w")}
	if got, _ := w.run(a, func() {}); got != "w" {
		t.Errorf("the task reads %q from its cache, want the project's wheel", got)
	}
}

func TestStartingTaskLeavesCachesOfRunningTaskAlone(t *testing.T) {
	for name, c := range map[string]struct{ input, line, want string }{
		"its directory": {"x", "rm ~/.cache/pip; mkdir ~/.cache/pip", "directory"},
		"its link":      {"x", "rm ~/.cache/pip; ln -s /elsewhere ~/.cache/pip", "/elsewhere"},
		"its own cache": {".cache/pip/wheel", "true", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, workerKind{})
			a := w.attempt(c.line)
			a.Task.Inputs = []tasks.Input{input(c.input, "w")}

			w.run(a, func() {
				w.want("readlink ~/.cache/pip || if [ -d ~/.cache/pip ]; then echo directory; fi", c.want)
			})
		})
	}
}

func TestProjectCanCopyItsOwnCacheIntoHome(t *testing.T) {
	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		line, want := "cp -r .cache/. ~/.cache", ".cache/pip/wheel .cache/uv/x"
		if w.kind.image { // the image has no cp, so only check that no link would be in its way
			line, want = "[ ! -h ~/.cache/pip ]", ".cache/uv/x"
		}
		w.print(writing(sharedFiles))

		a := w.attempt(line + " || exit; " + existing(".cache/pip/wheel .cache/uv/x"))
		a.Task.Inputs = []tasks.Input{input(".cache/pip/wheel", "w")}

		if got, _ := w.run(a, func() {}); got != want {
			t.Errorf("after %s, the task sees %q, want %q", line, got, want)
		}
	})
}
