//go:build unix

package hints

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
)

// macProject enters a project with the binaries of a Mac and an activated virtual environment, and lists it.
func macProject(t *testing.T) *projectdir.Listing {
	const machO = "\xcf\xfa\xed\xfe\x0c\x00\x00\x01"
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}

	t.Setenv("HOME", t.TempDir())
	t.Chdir(t.TempDir())
	python := filepath.Join(t.TempDir(), "python3")

	must(os.MkdirAll(".venv/bin", 0o755))
	for name, content := range map[string]string{"sim": machO, "ext.so": machO, "arm": "\x7fELF", ".venv/pyvenv.cfg": "", python: machO} {
		must(os.WriteFile(name, []byte(content), 0o755))
	}
	must(os.Symlink(python, ".venv/bin/python"))

	for venv, home := range map[string]string{"copied": "/opt/homebrew/opt/python@3.1/bin", "stale": "/opt/python3.1/bin"} {
		must(os.MkdirAll(venv+"/bin", 0o755))
		must(os.WriteFile(venv+"/pyvenv.cfg", []byte("home = "+home+"\n"), 0o644))
		must(os.Symlink(home+"/python3", venv+"/bin/python"))
	}

	p, err := projectdir.Locate(".", "")
	must(err)
	p.Programs = []string{".venv/bin"}

	listing, err := projectdir.Scan(*p, projectdir.Options{Filter: &omit.Filter{}, Note: func(string) {}, Warn: func(string) {}})
	must(err)
	return listing
}

func TestFailureOnFileOfMacPointsToSetup(t *testing.T) {
	h := &MissingFiles{project: macProject(t), SystemOf: func(worker string) string { return worker }}

	for _, c := range []struct{ command, message, want string }{
		{"./sim", "./sim: neither a program for this machine nor a script with a #! line", "sim"},
		{"make", "sh: 1: ./sim: Exec format error", "sim"},
		{"make", "./sim: 1: \xcf\xfa\xed\xfe: not found", "sim"},
		{"python3 a.py", "ImportError: " + h.project.Project.Path + "/ext.so: invalid ELF header", "ext.so"},
		{".venv/bin/python a.py", ".venv/bin/python: no such program", ".venv"},
		{"python a.py", "sh: 1: python: not found", ".venv"},
		{"python3 a.py", "ModuleNotFoundError: No module named 'numpy'", ".venv"},
		{"copied/bin/pytest", "copied/bin/pytest: bad interpreter", "copied"},

		{"stale/bin/pytest", "stale/bin/pytest: bad interpreter", ""},
		{"./arm", "sh: 1: ./arm: Exec format error", ""},
		{"cmp ./sim ./arm", "./sim ./arm differ: byte 1, line 1", ""},
		{"cat a.txt", "cat: a.txt: No such file or directory", ""},
	} {
		words := strings.Fields(c.command)

		got := h.aboutMacFile(c.message, words, &api.TaskStatus{Worker: "linux"})
		if name, _, _ := strings.Cut(got, " was built for macOS"); name != c.want || got != "" && !strings.Contains(got, "-setup") {
			t.Errorf("after %q the hint is %q, want one about %q", c.message, got, c.want)
		}

		if got := h.aboutMacFile(c.message, words, &api.TaskStatus{Worker: "darwin"}); got != "" {
			t.Errorf("after %q on a Mac the hint is %q, want none", c.message, got)
		}
	}
}
