//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/tasks"
)

// activate creates an environment in dir, and does what its activation script would do. variables
// are pairs of a name and a value.
func (p *projectPool) activate(t *testing.T, dir string, variables ...string) {
	bin := filepath.Join(dir, "bin")
	p.must(os.MkdirAll(bin, 0o755))
	for name, content := range map[string]string{"python3": "", "node": "", "xz": "", "pytest": "#!" + bin + "/python3\n"} {
		p.must(os.WriteFile(filepath.Join(bin, name), []byte(content), 0o755))
	}

	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	values := map[string]string{}
	for i := 0; i < len(variables); i += 2 {
		values[variables[i]] = variables[i+1]
	}
	p.adjustEnv = func(e *command.Env) { e.Getenv = func(name string) string { return values[name] } }
}

// unusedProgram returns the subject of the warning that a dry run prints about an environment, or "".
func (p *projectPool) unusedProgram(line string) string {
	name, rest, _ := strings.Cut(line, " ")
	said := p.scagent(strings.Fields(name + " -dry-run " + rest)...).stderr

	_, warning, _ := strings.Cut(said, "warning: the task won't use ")
	subject, _, _ := strings.Cut(warning, "\nscagent: hint: if the workers have it at the same path, add -env PATH\n")
	return subject
}

func TestActivatedEnvironmentWarning(t *testing.T) {
	const python = `python3 from your conda environment "ml"`

	inProjectPool(t, func(t *testing.T, p *projectPool) {
		dir := t.TempDir()
		p.activate(t, dir, "CONDA_PREFIX", dir, "CONDA_DEFAULT_ENV", "ml")
		p.must(os.WriteFile("run", []byte("#!/usr/bin/env python3\n"), 0o755))
		p.must(os.WriteFile("fixed.py", []byte("#!/usr/bin/python3\n"), 0o755))
		p.must(os.WriteFile("f.py", []byte("def f(): pass\n"), 0o644))

		for line, want := range map[string]string{
			"submit -project python3":           "",
			"submit python3":                    python,
			"submit -in run ./run":              python,
			"submit -shell true&&python3":       python,
			"submit -file f.py":                 python,
			"submit -py f.py:f":                 python,
			"map python3 ::: a":                 python,
			"map -shell python3 ::: a":          python,
			"submit sh":                         "",
			"submit -file fixed.py":             "",
			"submit " + dir + "/bin/python3":    "",
			"submit -env PATH python3":          "",
			"submit -env PAT* python3":          "",
			"map -env PATH={} python3 ::: /bin": "",
			"submit -setup true python3":        "",
			"map -image alpine python3 ::: a":   "",
			"map -local python3 ::: a":          "",
			"submit -all python3":               "",
			"submit -q python3":                 python,
		} {
			if got := p.unusedProgram(line); got != want {
				t.Errorf("%s warns of %q, want %q", line, got, want)
			}
		}
	})
}

func TestKindsOfActivatedEnvironment(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		dir := filepath.Join(t.TempDir(), "v22")
		inProject := filepath.Join(p.top, ".venv")
		base := []string{"CONDA_PREFIX", dir, "CONDA_DEFAULT_ENV", "base"}

		for _, c := range []struct {
			dir           string
			variables     []string
			program, want string
		}{
			{dir, []string{"VIRTUAL_ENV", dir}, "pytest", ""},
			{dir, []string{"NVM_BIN", dir + "/bin"}, "node", "node from your nvm installation v22"},
			{dir, base, "python3", `python3 from your conda environment "base"`},
			{dir, base, "pytest", `pytest from your conda environment "base"`},
			{dir, base, "xz", ""},
			{inProject, append(base, "VIRTUAL_ENV", inProject), "python3", ""},
		} {
			p.activate(t, c.dir, c.variables...)
			if got := p.unusedProgram("submit -project " + c.program); got != c.want {
				t.Errorf("with %q, %s gets a warning of %q, want %q", c.variables, c.program, got, c.want)
			}
		}
	})
}

func TestOwnPathGetsNoHintAboutHostHome(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.success = tasks.Outcome{Code: tasks.Exit, Exit: 1, Cause: &tasks.Cause{ProgramInHome: "pytest"}}

		for line, wantsHint := range map[string]bool{
			"submit edit":                 true,
			"submit -env PATH edit":       false,
			"map edit ::: args":           true,
			"map -env PATH edit ::: args": false,
		} {
			if got := p.scagent(strings.Fields(line)...); strings.Contains(got.stderr, "-host-home") != wantsHint {
				t.Errorf("%s prints %q; want the hint: %t", line, got.stderr, wantsHint)
			}
		}
	})
}
