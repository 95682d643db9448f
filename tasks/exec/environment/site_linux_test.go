package environment_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

type variables = map[string]string

// valuesIn returns all values of a variable, so that a second entry shows.
func valuesIn(s *process.Spec, name string) (values string) {
	for _, entry := range s.Env {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			values += value
		}
	}
	return values
}

// seenValues runs an attempt, and returns the values that a variable has in its setup and in its task.
func seenValues(r *rig, a *execution.Attempt, name string) (inSetup, inTask string) {
	r.t.Helper()
	r.cfg.RunProgram = func(_ context.Context, _ *execution.Attempt, s *process.Spec) tasks.Outcome {
		inSetup = valuesIn(s, name)
		return tasks.Outcome{}
	}
	r.restart()

	out := r.Run(r.t.Context(), a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
		inTask = valuesIn(s, name)
		return tasks.Outcome{}
	})
	if out.Code != tasks.OK {
		r.t.Fatalf("Run = %v: %s, want OK", out.Code, out.Text)
	}
	return inSetup, inTask
}

func TestSetupGetsProxiesAndAllProgramsGetVariablesOfHost(t *testing.T) {
	for title, c := range map[string]struct {
		name, ofAgent         string
		host, resources, task variables
		inSetup, inTask       string
	}{
		"proxy":                   {name: "https_proxy", ofAgent: "http://p:1", inSetup: "http://p:1"},
		"certificates":            {name: "SSL_CERT_DIR", ofAgent: "/etc", inSetup: "/etc"},
		"relative path":           {name: "SSL_CERT_FILE", ofAgent: "ca.pem"},
		"other variable":          {name: "TOKEN", ofAgent: "t"},
		"password":                {name: "https_proxy", ofAgent: "http://u:p/w@p:1"},
		"password without scheme": {name: "ALL_PROXY", ofAgent: "u:pw@p:1"},
		"password by -task-env":   {name: "ALL_PROXY", host: variables{"ALL_PROXY": "u:pw@p"}, inSetup: "u:pw@p", inTask: "u:pw@p"},
		"-env in other case":      {name: "https_proxy", ofAgent: "p", task: variables{"HTTPS_PROXY": ""}},
		"-task-env in other case": {name: "https_proxy", ofAgent: "p", host: variables{"HTTPS_PROXY": "q"}},
		"-task-env over default":  {name: "TZ", ofAgent: "UTC", host: variables{"TZ": "CET"}, inSetup: "CET", inTask: "CET"},
		"-env over -task-env":     {name: "A", host: variables{"A": "h"}, task: variables{"A": "t"}, inSetup: "t", inTask: "t"},
		"resource over -task-env": {name: "A", host: variables{"A": "h"}, resources: variables{"A": "r"}, inSetup: "r", inTask: "r"},
	} {
		t.Run(title, func(t *testing.T) {
			t.Setenv(c.name, c.ofAgent)
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, func(cfg *environment.Config) { cfg.Work.Env = c.host })
				a := r.attempt("install")
				a.Env = c.resources
				a.Task.Env = c.task

				if inSetup, inTask := seenValues(r, a, c.name); inSetup != c.inSetup || inTask != c.inTask {
					t.Errorf("%s is %q in the setup and %q in the task, want %q and %q", c.name, inSetup, inTask, c.inSetup, c.inTask)
				}
			})
		})
	}
}

func TestPathOfHostPassesOnlyIfItsUserMayReadIt(t *testing.T) {
	closed := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(closed, nil, 0); err != nil {
		t.Fatal(err)
	}

	work := workdir.Config{Env: variables{"CLOSED": closed, "LIST": closed + ":/etc", "OPEN": "/etc/passwd"}}
	if os.Geteuid() == 0 {
		work.User = &process.User{UID: 65534, GID: 65534}
	}

	if got, want := strings.Join(work.HostEnv(), " "), "LIST="+closed+":/etc OPEN=/etc/passwd"; got != want {
		t.Errorf("HostEnv = %s, want %s", got, want)
	}
}

func TestImageKeepsItsVariablesAndGetsNoPathThatItLacks(t *testing.T) {
	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil {
		t.Skip(why)
	}

	t.Setenv("http_proxy", "worker")
	t.Setenv("https_proxy", "worker")
	t.Setenv("SSL_CERT_FILE", "/etc/passwd")

	images := rootfs.New(rootfs.Config{Dir: filepath.Join(t.TempDir(), "images")})
	defer images.Close()
	r := newRig(t, func(cfg *environment.Config) {
		cfg.Images = images
		cfg.Work.Env = variables{"MIRROR": "worker", "SHELL": "/bin/sh", "DATA": "/var"}
	})

	layer := shellLayer(t)
	variant := tasks.ImageVariant{
		Platform: tasks.Platform,
		Env:      []string{"HTTP_PROXY=image", "MIRROR=image"},
		Layers:   []tasks.Content{{Blob: fmt.Sprintf("%x", sha256.Sum256(layer)), Size: int64(len(layer))}},
	}

	wanted := variables{"http_proxy": "", "https_proxy": "worker", "SSL_CERT_FILE": "", "MIRROR": "image", "SHELL": "/bin/sh", "DATA": ""}
	for name, want := range wanted {
		a := r.attempt("read " + name)
		a.Task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{variant}}
		a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(layer)), nil
		}

		if got, _ := seenValues(r, a, name); got != want {
			t.Errorf("%s is %q in the setup, want %q", name, got, want)
		}
	}
}

func TestKeyCoversVariablesOfHostButNoProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.mustRun(r.attempt("install"), 1)

		t.Setenv("https_proxy", "http://other:1")
		r.restart()
		r.mustRun(r.attempt("install"), 1)

		r.cfg.Work.Env = variables{"CC": "clang"}
		r.restart()
		r.mustRun(r.attempt("install"), 2)
	})
}

func TestSetupWithoutNetworkNamesWithheldProxy(t *testing.T) {
	t.Setenv("https_proxy", "http://user:hunter2@proxy:1")
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(cfg *environment.Config) {
			cfg.RunProgram = func(_ context.Context, a *execution.Attempt, s *process.Spec) tasks.Outcome {
				fmt.Fprintln(s.Stderr, a.Task.Shell)
				return tasks.Outcome{Code: tasks.Exit, Exit: 1}
			}
		})

		for output, ending := range map[string]string{"Could not resolve host: index": "-task-env https_proxy", "syntax error": "syntax error"} {
			out := <-r.start(t.Context(), r.attempt(output), 0)
			if !strings.HasSuffix(out.Text, ending) || strings.Contains(out.Text, "hunter2") {
				t.Errorf("the setup fails with %q, want the ending %q and no password", out.Text, ending)
			}
		}
	})
}
