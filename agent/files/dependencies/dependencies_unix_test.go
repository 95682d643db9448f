//go:build unix

package dependencies

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
)

// newProject returns a project with the given files, beside the file ../lib/rate.
func newProject(t *testing.T, files map[string]string) *tasks.Project {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	top := filepath.Join(t.TempDir(), "shop")

	files["../lib/rate"] = ""
	files["src/main"] = ""
	for name, text := range files {
		os.MkdirAll(filepath.Dir(filepath.Join(top, name)), 0o755)
		if err := os.WriteFile(filepath.Join(top, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return &tasks.Project{Path: top}
}

func namesOf(files []outside.File) string {
	var names []string
	for _, f := range files {
		names = append(names, f.Name)
	}
	return strings.Join(names, " ")
}

func TestFilesOfCommand(t *testing.T) {
	p := newProject(t, map[string]string{})

	for line, want := range map[string]string{
		"cp ../lib/rate .":                "../lib/rate",
		"cc -I../lib a.c":                 "../lib",
		"run --data=../lib/rate":          "../lib/rate",
		"cat ../lib/r*":                   "../lib/rate",
		"env PYTHONPATH=.:../lib python3": "../lib",
		"cmake ..":                        "",
		"cat ../missing src/../src/main":  "",
		"cat " + p.Path + "/../lib/rate":  "",
		"make -C src ../lib":              "",
		"git log main..topic":             "",
	} {
		for _, task := range []tasks.Task{{Shell: line}, {Argv: strings.Fields(line)}} {
			task.Project = p
			if got := namesOf(OfCommand(&task)); got != want {
				t.Errorf("%q %q refers to %q, want %q", task.Shell, task.Argv, got, want)
			}
		}
	}

	for _, line := range []string{"cd src && cmake ..", "perl -e 'print for 1 .. 5'"} {
		if got := OfCommand(&tasks.Task{Added: tasks.Added{Project: p}, Shell: line}); len(got) > 0 {
			t.Errorf("%s refers to %q", line, namesOf(got))
		}
	}

	p.Start = "src"
	if got := namesOf(OfCommand(&tasks.Task{Added: tasks.Added{Project: p}, Shell: "cmake .. ../../lib"})); got != "../lib" {
		t.Errorf("in a subdirectory, the command refers to %q, want ../lib", got)
	}
}

func TestFilesOfManifests(t *testing.T) {
	const goMod = "module shop\nreplace example.com/lib => ../lib\n"

	for _, c := range []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{"go.mod": goMod}, "../lib"},
		{map[string]string{"go.mod": goMod, "vendor/modules.txt": ""}, ""},
		{map[string]string{"go.work": "use (\n.\n../lib\n)\n"}, "../lib"},
		{map[string]string{"go.work": "use ./a\n", "a/go.mod": "module a\nreplace lib => ../../lib\n"}, "../lib"},
		{map[string]string{"testdata/go.mod": "module a\nreplace lib => ../../lib\n"}, ""},
		{map[string]string{"Cargo.toml": "[dependencies]\nlib = { path = \"../lib\" }\n"}, "../lib"},
		{map[string]string{"Cargo.toml": "[patch.crates-io.lib]\npath = \"../missing\"\n"}, ""},
		{map[string]string{"Cargo.toml": "[workspace]\nmembers = [\"c/*\"]\n", "c/a/Cargo.toml": "[dev-dependencies.lib]\npath = \"../../../lib\"\n"}, "../lib"},
		{map[string]string{"package.json": "\uFEFF" + `{"devDependencies": {"lib": "file:../lib", "x": "^1.0"}}`}, "../lib"},
		{map[string]string{"package.json": `{"workspaces": ["p/*"]}`, "p/a/package.json": `{"dependencies": {"src": "../../src"}}`}, ""},
		{map[string]string{"package.json": `{"dependencies": {"@a/b": "file:../lib"}}`, "node_modules/@a/b/rate": ""}, ""},
		{map[string]string{"package.json": "{"}, ""},
	} {
		l, err := projectdir.Scan(*newProject(t, c.files), projectdir.Options{Filter: &omit.Filter{}, Note: func(string) {}})
		if err != nil {
			t.Fatal(err)
		}
		if got := namesOf(OfManifests(l)); got != c.want {
			t.Errorf("%q refers to %q, want %q", c.files, got, c.want)
		}
	}
}
