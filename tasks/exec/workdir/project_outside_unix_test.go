//go:build unix

package workdir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/exec/process"
)

func makeDirs(t *testing.T, top string, names ...string) {
	for _, name := range names {
		if err := os.MkdirAll(filepath.Join(top, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWorkerMustSeeTheSubmittersFile(t *testing.T) {
	mine, theirs := t.TempDir(), t.TempDir()
	makeDirs(t, mine, "lib")
	makeDirs(t, theirs, "lib")

	id, err := outside.Identify(filepath.Join(mine, "lib"))
	if err != nil {
		t.Fatal(err)
	}
	id.Host = "another host"

	for _, c := range []struct {
		name, parent     string
		isShown, isTaken bool
	}{
		{"shared disk", mine, true, true},
		{"own checkout", theirs, true, false},
		{"no mounts", mine, false, false},
	} {
		task := &tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: c.parent + "/shop", Start: "src"}}}
		outside.SetArguments(task, []outside.File{{Name: "../lib", Identity: id}})

		_, err := (&Config{}).checkOutside(t.Context(), task, c.isShown)
		if (err == nil) != c.isTaken || err != nil && !strings.HasSuffix(err.Error(), "-project-root ../..") {
			t.Errorf("%s: the check gives %v", c.name, err)
		}
	}
}

func TestWorkerUsesOnlyAnEqualEnvironment(t *testing.T) {
	const site = "lib/python3.12/site-packages/"

	mine := t.TempDir()
	makeDirs(t, mine, "bin", site+"Flask-3.1.dist-info", site+"pip-24.dist-info")

	for _, c := range []struct {
		has                []string
		isRequired, isUsed bool
	}{
		{[]string{"bin", site + "flask-3.1.dist-info", site + "pip-25.dist-info"}, true, true},
		{[]string{"bin", site + "flask-3.1.dist-info"}, false, true},
		{[]string{"bin", site + "flask-3.0.dist-info"}, true, false},
		{[]string{"bin", "lib/python3.11/site-packages/flask-3.1.dist-info"}, true, false},
		{nil, true, false},
		{nil, false, false},
	} {
		task := &tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: "/no/project"}}}
		env := outside.Environment{Dir: mine, IsRequired: c.isRequired}
		if err := env.Describe(task.Project); err != nil {
			t.Fatal(err)
		}

		env.Dir, env.Identity.Host = t.TempDir(), "another host"
		makeDirs(t, env.Dir, c.has...)
		outside.SetEnvironments(task, []outside.Environment{env})

		ctx, err := (&Config{}).checkOutside(t.Context(), task, true)
		spec := &process.Spec{Env: []string{"PATH=/bin"}}
		activate(ctx, task, spec)

		isUsed := slices.Equal(spec.Env, []string{"PATH=" + env.Dir + "/bin:/bin", "VIRTUAL_ENV=" + env.Dir})
		if isUsed != c.isUsed || (err != nil) != (c.isRequired && !c.isUsed) {
			t.Errorf("%+v: the check gives %v, and the variables are %q", c, err, spec.Env)
		}
	}
}

func TestWorkersCheckoutDoesNotReplaceAnEditablePackage(t *testing.T) {
	const site = "lib/python3.12/site-packages/"

	env, library := outside.Environment{Dir: t.TempDir()}, filepath.Join(t.TempDir(), "lib")
	makeDirs(t, env.Dir, "bin", site)
	makeDirs(t, library, ".")
	if err := os.WriteFile(filepath.Join(env.Dir, site, "lib.pth"), []byte(library+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(env.Describe(&tasks.Project{Path: "/no/project"}), env.Check()); err != nil {
		t.Fatal(err)
	}

	env.Sources[library] = outside.Identity{Host: "another host"}
	if err := env.Check(); err == nil {
		t.Error("the environment passes with another checkout of the library")
	}
}
