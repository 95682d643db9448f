//go:build unix

package workdir_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/suite"
)

// runIn runs a task with a program that makes files in the directory dir, where it runs, and in its work
// directory. It returns the outcome, and the outputs as NAME=CONTENT, or NAME->TARGET for a link.
func runIn(t *testing.T, u *process.User, dir string, made, own []string, outputs ...string) (tasks.Outcome, string) {
	t.Helper()
	a := attempt(&tasks.Task{Dir: dir, Outputs: outputs}, nil)
	root := t.TempDir()
	for _, d := range []string{filepath.Dir(root), root, filepath.Dir(dir), dir} {
		if err := os.Chmod(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	out := workdir.Run(t.Context(), &workdir.Config{Root: filepath.Join(root, "work"), User: u}, a, func(d *workdir.Dir, _ *process.Spec) tasks.Outcome {
		makeFiles(t, dir, made...)
		makeFiles(t, d.Path(), own...)
		return tasks.Outcome{}
	})
	var files []string
	for _, f := range out.Outputs {
		switch fs.FileMode(f.Mode).Type() {
		case 0:
			files = append(files, f.Name+"="+string(f.Inline))
		case fs.ModeSymlink:
			files = append(files, f.Name+"->"+string(f.Inline))
		}
	}
	slices.Sort(files)
	return out, strings.Join(files, " ")
}

func TestOutputsInDirectoryOfTheTask(t *testing.T) {
	for _, c := range []struct {
		name      string
		made, own []string
		outputs   []string
		want      string
		text      string
	}{
		{"a file", []string{"prog", "other"}, nil, []string{"prog"}, "prog=prog", ""},
		{"patterns", []string{"a.o", "d/b.o", "d/.h/c.o", "x"}, nil, []string{"**/*.o", "*.o"}, "a.o=a.o d/b.o=d/b.o", ""},
		{"a directory", []string{"d/a", "d/e/b"}, nil, []string{"d"}, "d/a=d/a d/e/b=d/e/b", ""},
		{"first in the work directory", []string{"a", "b"}, []string{"a"}, []string{"[a]", "b"}, "a=a b=b", ""},
		{"only there if it is there", []string{"a.csv", "b.csv"}, []string{"a.csv"}, []string{"*.csv"}, "a.csv=a.csv", ""},
		{"found by two patterns", []string{"ab", "ac", "bc"}, nil, []string{"a*", "*c"}, "ab=ab ac=ac bc=bc", ""},
		{"links inside", []string{"d/a", "l->d/a"}, nil, []string{"l"}, "l->d/a", ""},
		{"links outside", []string{"l->/etc/passwd", "d->/etc"}, nil, []string{"l", "d/passwd", "d"}, "", `output "d/passwd" was not made; skipped output "l": it is a symbolic link that is broken or points outside`},
		{"nowhere", []string{"a"}, nil, []string{"b"}, "", `output "b" was not made`},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			out, got := runIn(t, nil, dir, c.made, c.own, c.outputs...)
			if got != c.want || !strings.HasPrefix(out.Text, c.text) || (c.text == "") != (out.Code == tasks.OK) {
				t.Errorf("outputs %q, %v %q; want %q, %q", got, out.Code, out.Text, c.want, c.text)
			}
			for _, name := range c.made {
				name, _, _ = strings.Cut(name, "->")
				if _, err := os.Lstat(filepath.Join(dir, name)); err != nil {
					t.Errorf("the task's file is gone: %v", err)
				}
			}
		})
	}
}

func TestCopiedOutputsKeepModeAndTime(t *testing.T) {
	dir, when := t.TempDir(), time.Unix(1e9, 0)
	makeFiles(t, dir, "d/prog")
	if err := os.Chmod(filepath.Join(dir, "d/prog"), 0o751); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"d/prog", "d"} {
		if err := os.Chtimes(filepath.Join(dir, n), when, when); err != nil {
			t.Fatal(err)
		}
	}
	a := attempt(&tasks.Task{Dir: dir, Outputs: []string{"d"}, PackOutputs: true}, nil)
	out := workdir.Run(t.Context(), &workdir.Config{Root: filepath.Join(t.TempDir(), "work")}, a, func(*workdir.Dir, *process.Spec) tasks.Outcome { return tasks.Outcome{} })
	if len(out.Outputs) != 1 {
		t.Fatalf("%d outputs, %v %s; want a tree", len(out.Outputs), out.Code, out.Text)
	}
	got := t.TempDir()
	root, err := os.OpenRoot(got)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	u := filetree.NewUnpacker(root)
	if err := cmp.Or(u.Unpack(t.Context(), bytes.NewReader(out.Outputs[0].Inline), "."), u.Finish()); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"d/prog", "d"} {
		was, err := os.Stat(filepath.Join(dir, n))
		if err != nil {
			t.Fatal(err)
		}
		if st, err := os.Stat(filepath.Join(got, n)); err != nil || st.Mode() != was.Mode() || !st.ModTime().Equal(when) {
			t.Errorf("%s is %v, %v; want %v of %v", n, st, err, was.Mode(), when)
		}
	}
}

// The work directory can be below the directory of the task.
func TestOutputsDoNotIncludeTheirOwnCopies(t *testing.T) {
	dir := t.TempDir()
	makeFiles(t, dir, "up/x")
	a := attempt(&tasks.Task{Dir: dir, Outputs: []string{"up"}}, nil)
	out := workdir.Run(t.Context(), &workdir.Config{Root: filepath.Join(dir, "up/work")}, a, func(*workdir.Dir, *process.Spec) tasks.Outcome { return tasks.Outcome{} })
	if len(out.Outputs) > 4 || out.Code != tasks.OK {
		t.Errorf("%d outputs, %v %s", len(out.Outputs), out.Code, out.Text)
	}
}

// The agent may read files that the task's user may not.
func TestOutputsAreReadWithTheRightsOfTheTasksUser(t *testing.T) {
	suite.Requires(t, suite.OtherUsers)
	u := &process.User{Name: "nobody", UID: 65534, GID: 65534, Groups: []uint32{4242}}
	dir := t.TempDir()
	makeFiles(t, dir, "secret", "group", "all", "private/x", "d/secret", "d/all")
	for name, mode := range map[string]fs.FileMode{"secret": 0o600, "group": 0o640, "all": 0o644, "private": 0o700, "d/secret": 0, "d/all": 0o604} {
		if err := os.Chmod(filepath.Join(dir, name), mode); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chown(filepath.Join(dir, "group"), 0, 4242); err != nil {
		t.Fatal(err)
	}
	const denied = `skipped output %q: the task's user can't read it`
	for _, c := range []struct {
		output, want, text string
		code               tasks.Code
	}{
		{"all", "all=all", "", tasks.OK},
		{"group", "group=group", "", tasks.OK},
		{"secret", "", fmt.Sprintf(denied, "secret"), tasks.Failed},
		{"s*", "", fmt.Sprintf(denied, "secret"), tasks.Failed},
		{"private/x", "", fmt.Sprintf(denied, "private/x"), tasks.Failed},
		{"private", "", fmt.Sprintf(denied, "private"), tasks.Failed},
		{"d", "d/all=d/all", fmt.Sprintf(denied, "d/secret"), tasks.Failed},
	} {
		out, got := runIn(t, u, dir, nil, nil, c.output)
		if got != c.want || out.Code != c.code || out.Text != c.text {
			t.Errorf("-out %s: %q, %v %q; want %q, %v %q", c.output, got, out.Code, out.Text, c.want, c.code, c.text)
		}
	}
	if _, err := os.ReadFile(filepath.Join(dir, "d/secret")); err != nil {
		t.Errorf("the agent has lost its rights: %v", err)
	}
}

func TestCopyingOfOutputsStops(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	dir := t.TempDir()
	makeFiles(t, dir, "x")
	a := attempt(&tasks.Task{Dir: dir, Outputs: []string{"x"}}, nil)
	out := workdir.Run(ctx, &workdir.Config{Root: filepath.Join(t.TempDir(), "work")}, a, func(*workdir.Dir, *process.Spec) tasks.Outcome {
		cancel(&tasks.StopError{Reason: tasks.StopCancel})
		return tasks.Outcome{}
	})
	if out.Code != tasks.Cancelled || len(out.Outputs) > 0 {
		t.Errorf("%v %s, %d outputs; want it cancelled", out.Code, out.Text, len(out.Outputs))
	}
}
