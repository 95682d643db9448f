//go:build unix

package environment_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

func TestSetupRunsAgainAfterItsInterpreterHasGone(t *testing.T) {
	for name, refer := range map[string]func(dir, python string){
		"link":       func(dir, python string) { os.Symlink(python, dir+"/bin/python") },
		"script":     func(dir, python string) { os.WriteFile(dir+"/bin/tool", []byte("#!"+python+" -u\n"), 0o755) },
		"pyvenv.cfg": func(dir, python string) { os.WriteFile(dir+"/pyvenv.cfg", []byte("home = "+python+"\r\n"), 0o644) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkUpgrades(t, refer) })
		})
	}
}

func checkUpgrades(t *testing.T, refer func(dir, python string)) {
	python := filepath.Join(t.TempDir(), "python")
	install := func(version string) {
		os.WriteFile(python+version, nil, 0o755)
		os.Remove(python)
		os.Symlink(python+version, python)
	}

	r := newRig(t)
	r.cfg.RunProgram = func(ctx context.Context, a *execution.Attempt, s *process.Spec) tasks.Outcome {
		os.Mkdir(s.Dir+"/bin", 0o755)
		os.Symlink(s.Dir+"/made", s.Dir+"/bin/own")
		refer(s.Dir, python)
		return r.setUp(ctx, a, s)
	}
	r.restart()

	install("3.12")
	r.mustRun(r.attempt("venv"), 1)
	r.mustRun(r.attempt("venv"), 1)

	install("3.13")
	r.restart()
	r.mustRun(r.attempt("venv"), 2)
	r.wantDirs(1)

	// An entry of release 4 has neither of these files.
	entries, _ := filepath.Glob(r.cfg.Root + "/*")
	os.Remove(entries[0] + "/about")
	os.Remove(entries[0] + "/kept/interpreters")
	r.restart()
	r.mustRun(r.attempt("venv"), 2)

	// The new setup names a missing program too, which must not repeat it for each task.
	os.Remove(python)
	r.mustRun(r.attempt("venv"), 3)
	r.mustRun(r.attempt("venv"), 3)
}
