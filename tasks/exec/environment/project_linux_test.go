package environment

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

// runInProject runs a task whose project has the file "sent", and returns what it prints.
func runInProject(t *testing.T, state string, task tasks.Task) (string, tasks.Outcome) {
	work, stop := startProjects(t, state)
	defer stop()
	return runOn(t, work, task)
}

func startProjects(t *testing.T, state string) (_ *workdir.Config, stop func()) {
	if why := sandbox.ProbeOverlay(state, nil); why != nil {
		t.Skip(why)
	}

	work := workdir.Config{Root: state + "/work"}
	work.Projects = workdir.NewProjects(work.Root, nil, []string{state})
	cache := New(Config{Root: state + "/env", Work: work, Temporary: true})
	work.Environments = cache
	return &work, func() { cache.Close() }
}

func runOn(t *testing.T, work *workdir.Config, task tasks.Task) (string, tasks.Outcome) {
	var printed bytes.Buffer
	task.Inputs = []tasks.Input{{Name: "sent", ModTime: task.Project.SentAt, Content: tasks.Content{Inline: []byte("here\n")}}}
	a := &execution.Attempt{Task: &task, Stdout: &printed, Stderr: io.Discard}
	a.Keep = func(string) (tasks.Content, error) { return tasks.Content{}, nil }

	out := workdir.Run(t.Context(), work, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
		exit, err := process.Run(t.Context(), s)
		if err != nil {
			return process.Failure(t.Context(), err)
		}
		return exit.Outcome(t.Context())
	})
	return strings.Join(strings.Fields(printed.String()), " "), out
}

func TestProjectAppearsAtPathOfSubmitter(t *testing.T) {
	host := t.TempDir()
	if err := os.WriteFile(host+"/beside", []byte("beside\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	for _, at := range []string{host + "/p", host + "/missing/p", "/Missing Users/me/p"} {
		task := tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: at, Alias: "/missing-alias/p", Umask: "027"}}, Setup: &tasks.Setup{Line: "pwd -P >made"}}
		task.Shell = fmt.Sprintf(`umask; cat made '%s/sent' "$PWD/sent" %s/beside
			grep NoNewPrivs /proc/self/status; grep -q 'alias/p .*nosuid,nodev' /proc/self/mountinfo && echo nosuid`, at, host)

		got, out := runInProject(t, t.TempDir(), task)
		if want := "0027 " + at + " here here beside NoNewPrivs: 1 nosuid"; got != want {
			t.Errorf("the task prints %q, want %q; its outcome is %+v", got, want, out)
		}
	}

	if entries, _ := os.ReadDir(host); len(entries) != 1 {
		t.Errorf("the host has %v, want only its own file", entries)
	}
}

func TestProjectCoversNeitherSystemNorState(t *testing.T) {
	state := t.TempDir()
	link := t.TempDir() + "/link"
	if err := os.Symlink("/etc", link); err != nil {
		t.Fatal(err)
	}

	for _, at := range []string{"/usr/lib", link + "/p", state + "/p", filepath.Dir(state), "C:/p"} {
		task := tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: at}}, Shell: "cat sent"}
		if got, out := runInProject(t, state, task); got != "here" || out.Cause.OrZero().NoProjectPath == "" {
			t.Errorf("at %s, a relative path gives %q and %+v; want the file and a reason", at, got, out)
		}

		task.Env = map[string]string{"DATA": at + "/sent"}
		if _, out := runInProject(t, state, task); !out.Cause.Is(tasks.CauseNoMount) {
			t.Errorf("a task that names %s ends with %+v, want a refusal", at, out)
		}
	}
}

func TestSentFilesAreOldForWorkerWithSlowClock(t *testing.T) {
	project := &tasks.Project{Path: t.TempDir(), SentAt: time.Now().Add(time.Hour)}

	if got, _ := runInProject(t, t.TempDir(), tasks.Task{Added: tasks.Added{Project: project}, Shell: "touch made; find made -newer sent"}); got != "made" {
		t.Error("a new file is not newer than a sent one")
	}
}

func TestDirectoriesAboveProjectStayWritable(t *testing.T) {
	host := t.TempDir()
	if err := os.WriteFile(host+"/old", nil, 0o644); err != nil {
		t.Fatal(err)
	}

	task := tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: host + "/me/p"}}, Shell: "mkdir ../cache && mv ../../old ../../new && cat sent"}
	if got, out := runInProject(t, t.TempDir(), task); got != "here" {
		t.Fatalf("the task prints %q; its outcome is %+v", got, out)
	}

	for name, want := range map[string]bool{"me/cache": true, "new": true, "old": false, "me/p": false} {
		if _, err := os.Stat(host + "/" + name); (err == nil) != want {
			t.Errorf("%s on the worker: %v; want it to exist: %v", name, err, want)
		}
	}
}

func TestUnmountedTaskCannotWriteToRealDirectory(t *testing.T) {
	if why := sandbox.ProbeProtection(); why != nil {
		t.Skip(why)
	}

	// The project contains the state of the agent, so it is not mounted.
	host := t.TempDir()
	at := host + "/p"
	err := errors.Join(os.MkdirAll(at+"/state", 0o755), os.Mkdir(host+"/beside", 0o755),
		os.WriteFile(at+"/file", []byte("real"), 0o644), os.Symlink(at, host+"/link"))
	if err != nil {
		t.Fatal(err)
	}

	writes := fmt.Sprintf(`(cd '%s/link'; echo new >file; touch made; rm file; mkdir dir; mv ../p ../q) 2>/dev/null; true`, host)
	task := tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: at}}, Setup: &tasks.Setup{Line: writes}}
	task.Shell = writes + fmt.Sprintf(`; ln sent "$TMPDIR/x" && cp sent '%s/beside' && cat sent`, host)

	got, out := runInProject(t, at+"/state", task)
	if got != "here" || !strings.Contains(out.Cause.OrZero().NoProjectPath, "may not write to "+at) {
		t.Errorf("the task prints %q; its outcome is %+v with %+v", got, out, out.Cause)
	}

	entries, _ := os.ReadDir(at)
	if text, _ := os.ReadFile(at + "/file"); string(text) != "real" || len(entries) != 2 {
		t.Errorf("the real directory has %v, and its file has %q", entries, text)
	}
}
