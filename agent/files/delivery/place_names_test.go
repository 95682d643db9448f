package delivery

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// onSystem applies the rules of a system to the names of results.
func onSystem(t *testing.T, goos string) {
	localSystem = goos
	t.Cleanup(func() { localSystem = runtime.GOOS })
}

// taskWithFiles returns a task that is done. The content of each of its files is its name.
func taskWithFiles(names ...string) *api.TaskStatus {
	task := &api.TaskStatus{State: tasks.StateDone}
	for _, name := range names {
		task.Outputs = append(task.Outputs, api.OutputStatus{Name: name, Mode: 0o644, Size: int64(len(name)), ContentBase64: []byte(name)})
	}
	return task
}

// wantContents compares the files below a directory with want, which has their contents by their paths.
func wantContents(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		got[name] = string(content)
		return err
	})
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("the files are %q, %v; want %q", got, err, want)
	}
}

func TestResultsGetNamesThatTheSystemAllows(t *testing.T) {
	tests := []struct {
		name, goos string
		files      []string
		want       map[string]string
		notes      int
	}{
		{"case", "windows", []string{"A.txt", "a.txt"}, map[string]string{"A.txt": "A.txt", "a.scagent-2.txt": "a.txt"}, 1},
		{"a file and a directory", "windows", []string{"D", "d/f", "d/g"}, map[string]string{"D": "D", "d.scagent-2/f": "d/f", "d.scagent-2/g": "d/g"}, 1},
		{"not allowed", "windows", []string{"a:b/nul", `..\x`}, map[string]string{"a%3Ab/%6Eul": "a:b/nul", "..%5Cx": `..\x`}, 3},
		{"a substitute that is taken", "windows", []string{"a%3A", "a:"}, map[string]string{"a%3A": "a%3A", "a%3A.scagent-2": "a:"}, 1},
		{"accents", "darwin", []string{"\u00e9", "e\u0301"}, map[string]string{"\u00e9": "\u00e9", "e\u0301.scagent-2": "e\u0301"}, 1},
		{"linux", "linux", []string{"A", "a", "a:b"}, map[string]string{"A": "A", "a": "a", "a:b": "a:b"}, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if runtime.GOOS != "linux" {
				t.Skip("the test needs a file system that allows all of its names")
			}
			onSystem(t, tt.goos)
			w := newReceiver(t, Config{Dir: t.TempDir()})
			notes, err := w.Receive(t.Context(), taskWithFiles(tt.files...), Plan{Sub: "w1"})
			if err != nil || len(notes) != tt.notes {
				t.Errorf("Write(%q) = %v, %v; want %d notes", tt.files, notes, err, tt.notes)
			}
			wantContents(t, filepath.Join(w.cfg.Dir, "w1"), tt.want)
		})
	}
}

func TestResultsOfTwoTasksDoNotCollide(t *testing.T) {
	onSystem(t, "windows")
	w := newReceiver(t, Config{Dir: t.TempDir()})

	var said []string
	for _, name := range []string{"N.txt", "n.txt", "12:30/log"} {
		places := []Place{{Name: name, Here: filepath.Join(w.cfg.Dir, "out", name)}}
		notes, err := w.Receive(t.Context(), taskWithFiles(name), Plan{Places: places})
		if err != nil {
			t.Fatal(err)
		}
		said = append(said, note.Texts(notes)...)
	}

	wantContents(t, w.cfg.Dir, map[string]string{"out/N.txt": "N.txt", "out/n.scagent-2.txt": "n.txt", "out/12%3A30/log": "12:30/log"})
	if len(said) != 2 || !strings.Contains(said[0], "can't tell its name from") || !strings.HasSuffix(said[0], `N.txt"`) || !strings.Contains(said[1], "doesn't allow") {
		t.Errorf("the notes are %q; want one on the collision and one on the colon", said)
	}
}

func TestResultsFromWindowsGetTheUmask(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no permission bits on windows")
	}
	was := umask
	umask = 0o007
	t.Cleanup(func() { umask = was })

	entries := map[fs.FileMode]filetree.Entry{ // by the wanted mode
		0o660:              {Name: "file", Mode: 0o644, NoPermissions: true},
		0o440:              {Name: "read-only, apart", Mode: 0o444, NoPermissions: true, Apart: true},
		fs.ModeDir | 0o770: {Name: "dir", Mode: fs.ModeDir | 0o755, NoPermissions: true},
		0o666:              {Name: "from linux", Mode: 0o666},
	}
	var packed bytes.Buffer
	tw := filetree.NewWriter(&packed)
	for _, e := range entries {
		if err := tw.Add(&e); err != nil {
			t.Fatal(err)
		}
	}
	if err := tw.Close(); err != nil {
		t.Fatal(err)
	}

	w := newReceiver(t, Config{Dir: t.TempDir()})
	err := writeFiles(t, w, "", api.OutputStatus{Type: api.TypeTree, ContentBase64: packed.Bytes()}, api.OutputStatus{Name: "read-only, apart", Mode: 0o444})
	if err != nil {
		t.Fatal(err)
	}
	for want, e := range entries {
		if st, err := os.Stat(filepath.Join(w.cfg.Dir, e.Name)); err != nil || st.Mode() != want {
			t.Errorf("%s: %v, %v; want the mode %v", e.Name, st, err, want)
		}
	}
}
