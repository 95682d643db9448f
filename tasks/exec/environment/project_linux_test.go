package environment

import (
	"bytes"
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
)

// runInProject runs a task whose project has the file "sent", and returns what it prints.
func runInProject(t *testing.T, state string, task tasks.Task) (string, tasks.Outcome) {
	if why := sandbox.ProbeOverlay(state, nil); why != nil {
		t.Skip(why)
	}

	work := workdir.Config{Root: state + "/work"}
	work.Projects = workdir.NewProjects(work.Root, nil, []string{state})
	cache := New(Config{Root: state + "/env", Work: work, Temporary: true})
	defer cache.Close()
	work.Environments = cache

	var printed bytes.Buffer
	task.Inputs = []tasks.Input{{Name: "sent", ModTime: task.Project.SentAt, Content: tasks.Content{Inline: []byte("here\n")}}}
	a := &tasks.Attempt{Task: &task, Stdout: &printed, Stderr: io.Discard}
	a.Keep = func(string) (tasks.Content, error) { return tasks.Content{}, nil }

	out := workdir.Run(t.Context(), &work, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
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
		task := tasks.Task{Project: &tasks.Project{Path: at, Alias: "/missing-alias/p", Umask: "027"}, Setup: &tasks.Setup{Line: "pwd -P >made"}}
		task.Shell = fmt.Sprintf(`umask; cat made '%s/sent' "$PWD/sent" %s/beside; touch ../x || echo read-only
			grep NoNewPrivs /proc/self/status; grep -q 'alias/p .*nosuid,nodev' /proc/self/mountinfo && echo nosuid`, at, host)

		got, out := runInProject(t, t.TempDir(), task)
		if want := "0027 " + at + " here here beside read-only NoNewPrivs: 1 nosuid"; got != want {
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
		task := tasks.Task{Project: &tasks.Project{Path: at}, Shell: "cat sent"}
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

	if got, _ := runInProject(t, t.TempDir(), tasks.Task{Project: project, Shell: "touch made; find made -newer sent"}); got != "made" {
		t.Error("a new file is not newer than a sent one")
	}
}
