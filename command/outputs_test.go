package command

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// blobs returns a client for which every blob has this content.
func blobs(t *testing.T, content string) *client.Client {
	t.Helper()
	c, err := client.New(serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, content) })))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func writeFiles(t *testing.T, w *fileWriter, sub string, files ...api.OutputStatus) error {
	_, err := w.write(t.Context(), sub, &api.TaskStatus{Outputs: files})
	return err
}

func TestWriteOutputFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	w := &fileWriter{client: blobs(t, "large"), dir: dir}
	files := []api.OutputStatus{
		{Name: "a/b.sh", Mode: 0o4755, Size: 3, ContentBase64: []byte("one")},
		{Name: "c", Mode: 0o600, Size: 5, Blob: "x"},
		{Name: "empty", Mode: 0o644},
	}
	for range 2 { // over what is there, too
		if err := writeFiles(t, w, "n1", files...); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]struct {
		content string
		mode    os.FileMode
	}{"n1/a/b.sh": {"one", 0o755}, "n1/c": {"large", 0o600}, "n1/empty": {"", 0o644}} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		st, statErr := os.Stat(filepath.Join(dir, name))
		if err != nil || statErr != nil || string(b) != want.content || st.Mode() != want.mode {
			t.Errorf("%s = %q, %v, %v; want %q, %v", name, b, st.Mode(), err, want.content, want.mode)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "n1", ".scagent-*")); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
}

func TestWriteOutputDirectoriesAndLinks(t *testing.T) {
	dir := t.TempDir()
	w := &fileWriter{client: blobs(t, ""), dir: dir}
	err := writeFiles(t, w, "n1", []api.OutputStatus{
		{Name: "d", Type: api.TypeDir, Mode: 0o555}, {Name: "d/empty", Type: api.TypeDir, Mode: 0o700},
		{Name: "d/f", Mode: 0o640, Size: 1, ContentBase64: []byte("x")}, {Name: "d/l", Type: api.TypeSymlink, ContentBase64: []byte("f")},
	}...)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]os.FileMode{"d": os.ModeDir | 0o555, "d/empty": os.ModeDir | 0o700, "d/f": 0o640} {
		if st, err := os.Lstat(filepath.Join(dir, "n1", name)); err != nil || st.Mode() != want {
			t.Errorf("%s: %v, %v, want %v", name, st, err, want)
		}
	}
	if target, err := os.Readlink(filepath.Join(dir, "n1/d/l")); err != nil || target != "f" {
		t.Errorf("d/l leads to %q, %v, want f", target, err)
	}
	os.Chmod(filepath.Join(dir, "n1/d"), 0o755) // so that it can be removed
}

func TestOutputsStayInsideDirectory(t *testing.T) {
	base := t.TempDir()
	dir, outside := filepath.Join(base, "out"), filepath.Join(base, "outside")
	for _, d := range []string{dir, outside} {
		if err := os.Mkdir(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(outside, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	w := &fileWriter{client: blobs(t, "12345678"), dir: dir}
	for _, f := range []api.OutputStatus{
		{Name: "../x"}, {Name: "/x"}, {Name: "a/../../x"}, {Name: ""}, {Name: "."}, {Name: "a\x00b"}, {Name: "link/x"}, {Name: "l\x1b"},
		{Name: "lnk", Type: api.TypeSymlink, ContentBase64: []byte("/etc")}, {Name: "lnk", Type: api.TypeSymlink, ContentBase64: []byte("../x")},
		{Name: "../d", Type: api.TypeDir},
		{Name: "short", Size: 9, Blob: "b"}, {Name: "long", Size: 3, Blob: "b"}, {Name: "lie", Size: 2, ContentBase64: []byte("a")},
	} {
		if err := writeFiles(t, w, "", f); err == nil || strings.ContainsAny(err.Error(), "\x1b\x00\n") {
			t.Errorf("write %+v = %v, want a printable error", f, err)
		}
	}
	for path, want := range map[string]int{base: 2, outside: 0, dir: 1} {
		if entries, err := os.ReadDir(path); err != nil || len(entries) != want {
			t.Errorf("%s has %v, want %d entries", path, entries, want)
		}
	}
}

// halfDone is a program that leaves the files in its arguments, each with the text "half", and then reaches
// its time limit, fails or, as "good", succeeds. With "tree" in its name the files travel as a tree.
func halfDone(_ context.Context, a *tasks.Attempt) tasks.Outcome {
	o := tasks.Outcome{Code: tasks.Exit, Exit: 1}
	switch program := a.Task.Argv[0]; {
	case strings.HasPrefix(program, "late"):
		o = tasks.Outcome{Code: tasks.Timeout}
	case strings.HasPrefix(program, "good"):
		o = tasks.Outcome{}
	}
	var b bytes.Buffer
	w := tree.NewWriter(&b)
	w.Note(`output "none" was not made`)
	for _, name := range a.Task.Argv[1:] {
		o.Outputs = append(o.Outputs, tasks.OutputFile{Name: name, Mode: 0o644, Content: tasks.Content{Inline: []byte("half")}})
		w.Add(&tree.Entry{Name: name, Mode: 0o644, ModTime: time.Now(), Size: 4})
		b.WriteString("half")
	}
	if w.Close(); strings.HasSuffix(a.Task.Argv[0], "tree") {
		o.Outputs = []tasks.OutputFile{{Name: ".", Mode: tasks.TreeMode, Content: tasks.Content{Inline: b.Bytes()}}}
	}
	return o
}

func TestFailedTaskReplacesNoGoodFile(t *testing.T) {
	_, addr := newAgent(t, halfDone)
	const is = "its result, which may be incomplete, is in "
	for _, c := range []struct {
		command string
		status  int
		stderr  string
		want    string // new files
	}{
		{"submit -out m fail m", 1, is + "m.failed", "m.failed"},
		{"submit -out m failtree m", 1, is + "m.failed", "m.failed"},
		{"submit -out m latetree m", 124, is + "m.failed", "m.failed"},
		{"submit -out d failtree d/x d/y", 1, is + "d.failed/y", "d.failed/x d.failed/y"},
		{"submit -out d* -out ./m failtree d/x m", 1, is + "m.failed", "d.failed/x m.failed"},
		{"submit -out **/x -out-dir to failtree d/x", 1, is + "to/d/x.failed", "to/d/x.failed"},
		{"submit -out d/** fail d/x", 1, is + "d.failed/x", "d.failed/x"},
		{"submit -on w1,w2 -out m failtree m", 2, "w1: " + is + "w1/m.failed", "w1/m.failed w2/m.failed"},
		{"map -out m failtree m ::: m", 1, is + "1/m.failed", "1/m.failed"},
		{"map -out {}* failtree {}/x ::: d", 1, is + "d.failed/x", "d.failed/x"},
		{"submit -out m goodtree n", 0, `output "none" was not made`, "n"},
	} {
		t.Run(c.command, func(t *testing.T) {
			good := []string{"m", "d/x", "to/d/x", "w1/m", "w2/m", "1/m"}
			enterDir(t, good...)
			con := newConsole("")
			words := strings.Fields(c.command)
			if status := Run(&con.Env, append([]string{words[0], "-addr", addr}, words[1:]...)); status != c.status {
				t.Errorf("it ended with %d, want %d", status, c.status)
			}
			if got := con.err.String(); !strings.Contains(got, c.stderr+"\n") || c.status != 0 && strings.Contains(got, "was not made") {
				t.Errorf("stderr %q, want %q and nothing about missing files", got, c.stderr)
			}
			var made []string
			filepath.WalkDir(".", func(path string, e os.DirEntry, _ error) error {
				if b, err := os.ReadFile(path); err == nil && string(b) == "half" {
					made = append(made, path)
				}
				return nil
			})
			if got := strings.Join(made, " "); got != c.want {
				t.Errorf("new files %q, want %q", got, c.want)
			}
			for _, name := range good {
				wantFiles(t, map[string]string{name: name})
			}
		})
	}
}
