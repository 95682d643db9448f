//go:build unix

package delivery

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func TestWorkingVirtualenvIsNeverBroken(t *testing.T) {
	// This host has Python 3.11 in these directories.
	host := t.TempDir()
	for _, dir := range []string{"mine", "other", project.PythonCache} {
		dir = filepath.Join(host, dir)
		if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(dir+"/python3.11", nil, 0o755), os.Symlink("python3.11", dir+"/python3")); err != nil {
			t.Fatal(err)
		}
	}

	for name, c := range map[string]struct {
		local, returned string // the directory of each virtualenv's Python; returned is empty if the task doesn't rebuild it
		version         string // of the returned virtualenv
		removed         string
		isKept          bool
	}{
		"Python of the worker":          {local: "mine", returned: "absent", version: "3.11.2", isKept: true},
		"Python in a worker's cache":    {local: "mine", returned: project.PythonCache, version: "3.11.2", isKept: true},
		"another release at that path":  {local: "mine", returned: "mine", version: "3.12.0", isKept: true},
		"interpreter removed":           {local: "mine", removed: "bin/python3", isKept: true},
		"Python that this host has too": {local: "mine", returned: "other", version: "3.11.9"},
		"local one doesn't start":       {local: "absent", returned: "absent2", version: "3.11.2"},
		"package installed":             {local: "mine"},
		"virtualenv deleted":            {local: "mine", removed: "pyvenv.cfg bin/python bin/python3"},
	} {
		t.Run(name, func(t *testing.T) {
			top := t.TempDir()
			venv := top + "/.venv"
			settings := func(dir, version string) []byte {
				return []byte("home = " + host + "/" + dir + "\nversion_info = " + version + "\n")
			}
			err := errors.Join(
				os.MkdirAll(venv+"/bin", 0o755),
				os.WriteFile(venv+"/pyvenv.cfg", settings(c.local, "3.11.2"), 0o644),
				os.WriteFile(venv+"/old.py", nil, 0o644),
				os.Symlink("python3", venv+"/bin/python"),
				os.Symlink(host+"/"+c.local+"/python3", venv+"/bin/python3"),
			)
			if err != nil {
				t.Fatal(err)
			}

			var packed bytes.Buffer
			w := filetree.NewWriter(&packed) // a buffer gives no errors
			for name := range strings.FieldsSeq("old.py " + c.removed) {
				w.Former(removalOf(t, top, ".venv/"+name))
			}
			if c.returned != "" {
				w.Bytes(&filetree.Entry{Name: ".venv/pyvenv.cfg", Mode: 0o644}, settings(c.returned, c.version))
				w.Add(&filetree.Entry{Name: ".venv/bin/python3", Mode: os.ModeSymlink | 0o777, Target: host + "/" + c.returned + "/python3"})
			}
			w.Add(&filetree.Entry{Name: ".venv/new.py", Mode: 0o644})
			w.Add(&filetree.Entry{Name: ".venv.log", Mode: 0o644})
			w.Close()

			sent := &tasks.Project{Path: top, SentAt: time.Now().Add(time.Hour)}
			task := &api.TaskStatus{ID: tasks.ID{3}, State: tasks.StateDone, Origin: &tasks.Origin{Project: sent}}
			task.Outputs = []api.OutputStatus{{Name: ".", Type: api.TypeTree, ContentBase64: packed.Bytes()}}
			notes, err := newReceiver(t, Config{Dir: top}).Receive(t.Context(), task, Plan{Own: true})
			if err != nil {
				t.Fatal(err)
			}

			for name, want := range map[string]bool{".venv/old.py": c.isKept, ".venv/new.py": !c.isKept, ".venv.log": true} {
				if _, err := os.Stat(top + "/" + name); (err == nil) != want {
					t.Errorf("Stat(%s) = %v, want the file to exist: %t", name, err, want)
				}
			}
			if target, _ := os.Readlink(venv + "/bin/python3"); c.isKept && target != host+"/mine/python3" {
				t.Errorf("the interpreter is %q, want the local one", target)
			}
			if slices.ContainsFunc(notes, func(n note.Note) bool { return n.Code == note.KeptVirtualenv }) != c.isKept {
				t.Errorf("the notes are %v, want one about the virtualenv: %t", notes, c.isKept)
			}
		})
	}
}

// removalOf describes the removal of a file or link that was uploaded in its present state.
func removalOf(t *testing.T, top, name string) *filetree.Former {
	root, err := os.OpenRoot(top)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	info, err := root.Lstat(name)
	if err != nil {
		t.Fatal(err)
	}
	sum, err := filetree.SumAt(root, name, info.Mode())
	if err != nil {
		t.Fatal(err)
	}
	return &filetree.Former{Name: name, Mode: info.Mode(), Size: info.Size(), Sum: sum, Removed: true}
}
