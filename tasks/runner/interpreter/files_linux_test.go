package interpreter_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/suite"
)

const makeShared = "mkdir -p a/b && echo old >a/b/shared"

// checkFilesOfCalls checks a rig whose directory has the file of makeShared.
func checkFilesOfCalls(t *testing.T, r *rig) {
	r.want("1", "count")
	for _, text := range []string{"one", "two"} {
		const made = "out a/b/new $TMPDIR/t $HOME/.h"
		line := "for f in " + made + "; do ! test -e $f && cat in/x >$f || exit 1; done; echo >>in/x"

		got := r.shell(line, r.own("in/x", text), outputs("out", "a/b/shared"))
		if len(got.Outputs) != 2 || string(got.Outputs[0].Inline) != text {
			t.Errorf("outputs = %v, want %q and the shared file", got.Outputs, text)
		}
	}

	r.shell("test -e loaded && ! test -e in && ! test -e __pycache__")
	r.wantFailure(tasks.Failed, `"out" was not made`, "shell", argument("true"), outputs("out"))
	r.want("2", "count")

	for _, change := range []string{"echo new >a/b/shared", "rm a/b/shared", "rm -r a; mkdir a"} {
		r.shell(change)
		r.shell("test $(cat a/b/shared) = old")
		r.want("1", "count")
	}
}

func TestCallSeesNoFileOfAnotherCall(t *testing.T) {
	for name, user := range map[string]*process.User{"agent": nil, "nobody": nobody} {
		for _, place := range []string{"plain", "copy", "overlay"} {
			t.Run(name+"/"+place, func(t *testing.T) {
				suite.ThoroughUnless(t, user == nil || place == "overlay")
				if user != nil {
					suite.Requires(t, suite.OtherUsers)
				}

				r := newRig(t, tasks.Python, func(c *environment.Config) {
					c.Work.User = user
					c.Work.Limits.OpenFiles = 100
					c.Overlays = func() bool { return place == "overlay" }
				})
				if why := sandbox.ProbeOverlay(t.TempDir(), user.InBox()); why != nil && place == "overlay" {
					t.Skip(why)
				}

				r.base = setup(makeShared)
				if place == "plain" {
					r.base = shared("a/b/shared", "old\n")
				}
				checkFilesOfCalls(t, r)
			})
		}
	}
}

func TestProcessLivesInAClone(t *testing.T) {
	r := newRig(t, tasks.Python)
	create := exec.Command("sh", "-c", makeShared+" && git init && git add a && git -c user.name=a -c user.email=a@b commit -m a")
	create.Dir = t.TempDir()
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	r.base = func(a *execution.Attempt) { a.Task.URL = create.Dir }
	checkFilesOfCalls(t, r)
}

// hostLayer returns a layer with programs of this host and their libraries.
func hostLayer(t *testing.T, programs ...string) []byte {
	sources := map[string]string{}
	for _, name := range programs {
		path, _ := exec.LookPath(name)
		libraries, err := exec.Command("ldd", path).Output()
		if err != nil {
			t.Skipf("ldd %s: %v", name, err)
		}

		sources["/bin/"+name] = path
		for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1) {
			sources[filepath.Clean(library)] = library
		}
	}

	// Debian keeps parts of Node.js outside of the program.
	for _, part := range []string{"acorn", "acorn-walk", "cjs-module-lexer", "minimatch", "undici"} {
		filepath.WalkDir("/usr/share/nodejs/"+part, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() {
				sources[path] = path
			}
			return nil
		})
	}

	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, path := range sources {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		w.WriteHeader(&tar.Header{Name: name[1:], Mode: 0o755, Size: int64(len(data))})
		w.Write(data)
	}
	w.Close()
	return b.Bytes()
}

func TestProcessLivesInAnImage(t *testing.T) {
	r := newRig(t, tasks.Node)
	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil {
		t.Skip(why)
	}

	layer := hostLayer(t, "node", "sh", "cat", "mkdir", "rm")
	content := tasks.Content{Blob: fmt.Sprintf("%x", sha256.Sum256(layer)), Size: int64(len(layer))}
	r.blobs[content.Blob] = layer
	image := &tasks.Image{Variants: []tasks.ImageVariant{{Platform: tasks.Platform, Layers: []tasks.Content{content}}}}

	for _, addShared := range []edit{shared("a/b/shared", "old\n"), setup(makeShared)} {
		r.base = func(a *execution.Attempt) {
			a.Task.Image = image
			addShared(a)
		}
		checkFilesOfCalls(t, r)
	}
}

func TestVirtualEnvironmentOfTheSetupIsUsed(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.base = setup("python3 -m venv --without-pip .venv")
	r.want(`".venv"`, "run", argument("os.path.basename(sys.prefix)"))
	r.shell(`test "$(command -v python)" = "$VIRTUAL_ENV/bin/python"`)
}

func TestEachCallHasTheWarningOfItsSetup(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.base = setup("true || pip install x")

	for _, count := range []string{"1", "2"} {
		if got := r.want(count, "count"); got.Cause.OrZero().SetupWarning == "" {
			t.Errorf("call %s has no warning", count)
		}
	}
}

func TestOwnPartOfATreeNeedsNoNewProcess(t *testing.T) {
	directories := func(shared, own string) edit {
		var b bytes.Buffer
		w := filetree.NewWriter(&b)
		for _, name := range []string{shared, own, own + "/sub"} {
			w.Add(&filetree.Entry{Name: name, Mode: fs.ModeDir | 0o755})
		}
		w.Close()

		return func(a *execution.Attempt) {
			a.Task.Tree = &tasks.Content{Inline: b.Bytes()}
			a.Task.Callee.OwnInputs = []string{own}
		}
	}

	r := newRig(t, tasks.Python)
	r.want("1", "count", directories("lib", "one"))
	r.shell("test -d lib && test -d two/sub && ! test -e one", directories("lib", "two"))
	r.want("2", "count", directories("lib", "three"))
	r.want("1", "count", directories("other", "three"))
}
