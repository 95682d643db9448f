package interpreter_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/tasks/runner/interpreter"
)

// The files in testdata have the same functions. `run` evaluates its argument, and `count` counts the calls of its process.
var files = map[tasks.Kind]string{tasks.Python: "calls.py", tasks.Node: "calls.cjs"}

// rig is a runner with real interpreters.
type rig struct {
	*interpreter.Runner
	t     testing.TB
	kind  tasks.Kind
	pool  *children.Pool
	root  string
	blobs map[string][]byte

	base     edit // applies to all calls
	attempts uint32
}

type edit = func(*execution.Attempt)

func newRig(t testing.TB, kind tasks.Kind, options ...func(*environment.Config)) *rig {
	if _, err := exec.LookPath(map[tasks.Kind]string{tasks.Python: "python3", tasks.Node: "node"}[kind]); err != nil {
		t.Skip(err)
	}

	dir := t.TempDir()
	os.Chmod(filepath.Dir(dir), 0o711) // for tasks of another user
	cfg := environment.Config{
		Root:      filepath.Join(dir, "env"),
		Work:      workdir.Config{Root: filepath.Join(dir, "work")},
		Images:    rootfs.New(rootfs.Config{Dir: filepath.Join(dir, "images")}),
		Temporary: true,
	}
	cfg.Work.Shortcut = workdir.NewShortcut(cfg.Work.Root)
	for _, option := range options {
		option(&cfg)
	}

	cache := environment.New(cfg)
	work := cfg.Work
	work.Environments = cache
	repositories := git.New(git.Config{Config: work, MirrorRoot: filepath.Join(dir, "git"), AllowFile: true, Cache: cache})

	r := &rig{t: t, kind: kind, pool: children.New(), root: work.Root, blobs: map[string][]byte{}, base: func(*execution.Attempt) {}}
	r.Runner = interpreter.New(work, r.pool, repositories)
	t.Cleanup(func() {
		r.pool.Close()
		cache.Close()
		cfg.Images.Close()
		cfg.Work.HomeCaches.Close()
		if left, _ := os.ReadDir(r.root); len(left) > 0 {
			t.Errorf("Close has left %v", left)
		}
		workdir.RemoveRoot(context.Background(), r.root)
	})
	return r
}

func inBothLanguages(t *testing.T, test func(*testing.T, *rig)) {
	for kind := range files {
		t.Run(string(kind), func(t *testing.T) { test(t, newRig(t, kind)) })
	}
}

func (r *rig) attempt(name string, edits ...edit) *execution.Attempt {
	file := files[r.kind]
	source, err := os.ReadFile(filepath.Join("testdata", file))
	if err != nil {
		r.t.Fatal(err)
	}

	r.attempts++
	a := &execution.Attempt{
		Task:   &tasks.Task{Kind: r.kind, Name: name, Callee: &tasks.Callee{File: file}},
		N:      r.attempts,
		Stdout: new(bytes.Buffer),
		Stderr: new(bytes.Buffer),
		Open: func(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(io.MultiReader(bytes.NewReader(c.Inline), bytes.NewReader(r.blobs[c.Blob]))), nil
		},
		Keep: func(path string) (tasks.Content, error) {
			b, err := os.ReadFile(path)
			return tasks.Content{Inline: b}, err
		},
	}

	for _, e := range append([]edit{shared(file, string(source)), r.base}, edits...) {
		e(a)
	}
	return a
}

type result struct {
	tasks.Outcome
	stdout, stderr string
}

func (r *rig) call(name string, edits ...edit) result {
	a := r.attempt(name, edits...)
	out := r.Run(r.t.Context(), a)
	return result{out, a.Stdout.(*bytes.Buffer).String(), a.Stderr.(*bytes.Buffer).String()}
}

// want makes a call that must return a value.
func (r *rig) want(value, name string, edits ...edit) result {
	r.t.Helper()
	got := r.call(name, edits...)
	if got.Code != tasks.OK || string(got.Value) != value {
		r.t.Fatalf("%s = %.80s (%v: %s), want %.80s\n%s%s", name, got.Value, got.Code, got.Text, value, got.stdout, got.stderr)
	}
	return got
}

// wantFailure makes a call that must fail with a line that contains text.
func (r *rig) wantFailure(code tasks.Code, text, name string, edits ...edit) result {
	r.t.Helper()
	got := r.call(name, edits...)
	if got.Code != code || !strings.Contains(got.Text, text) {
		r.t.Errorf("%s = %v: %s, want %v: %s\n%s", name, got.Code, got.Text, code, text, got.stderr)
	}
	return got
}

// shell has the function run a line, which must succeed.
func (r *rig) shell(line string, edits ...edit) result {
	r.t.Helper()
	return r.want("0", "shell", append(edits, argument(line))...)
}

// code returns the argument of run for the rig's language.
func (r *rig) code(python, node string) edit {
	if r.kind == tasks.Python {
		return argument(python)
	}
	return argument(node)
}

func argument(text string) edit {
	encoded, _ := json.Marshal(text)
	return func(a *execution.Attempt) { a.Task.Args = append(a.Task.Args, encoded) }
}

func shared(name, text string) edit {
	return func(a *execution.Attempt) {
		a.Task.Inputs = append(a.Task.Inputs, tasks.Input{Name: name, Content: tasks.Content{Inline: []byte(text)}})
	}
}

// own adds an input of this call alone, which travels by hash.
func (r *rig) own(name, text string) edit {
	r.blobs[text] = []byte(text)
	return func(a *execution.Attempt) {
		a.Task.Inputs = append(a.Task.Inputs, tasks.Input{Name: name, Content: tasks.Content{Blob: text, Size: int64(len(text))}})
		a.Task.Callee.OwnInputs = append(a.Task.Callee.OwnInputs, name)
	}
}

// module replaces the file to load.
func module(name, source string) edit {
	return func(a *execution.Attempt) {
		shared(name, source)(a)
		a.Task.Callee.File = name
	}
}

func setup(line string) edit {
	return func(a *execution.Attempt) { a.Task.Setup = &tasks.Setup{Line: line, Apart: true} }
}

func outputs(patterns ...string) edit {
	return func(a *execution.Attempt) { a.Task.Outputs = patterns }
}

var nobody = &process.User{Name: "nobody", UID: 65534, GID: 65534}
