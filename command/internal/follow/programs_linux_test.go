package follow

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

const adviceOnImage = "\nscagent: hint: to use this host's programs, add -image mine\n"

// followResults returns what a job with these results writes.
func followResults(t *testing.T, job *Job, format Format, results ...api.TaskStatus) (stdout, stderr string) {
	c := cmdtest.NewConsole("")
	job.Out = NewStreams(&c.Env)
	job.Printer = NewPrinter(format, job.Out)
	job.prepare()

	events := make(chan api.StreamEvent, len(results))
	for i, result := range results {
		events <- api.StreamEvent{Type: api.StreamResult, Index: i, Result: &result}
	}
	close(events)

	if err := job.printAll(t.Context(), events); err != nil {
		t.Fatal(err)
	}
	return c.Out.String(), c.Err.String()
}

func TestProgramThatOnlyThisHostHasIsNamedOnce(t *testing.T) {
	const hint = "scagent: note: cat is missing on n1" + adviceOnImage
	exited := func(status int, line string) api.TaskStatus {
		return api.TaskStatus{Reason: tasks.Exit, ExitCode: status, LastLine: line}
	}
	notFound := func(cause tasks.Cause) api.TaskStatus {
		return api.TaskStatus{Reason: tasks.NotFound, ExitCode: 127, Cause: &cause}
	}

	for name, c := range map[string]struct {
		task     api.TaskStatus
		hasImage bool
		want     string
	}{
		"command":          {task: notFound(tasks.Cause{Code: tasks.CauseNoProgram, Program: "cat"}), want: hint},
		"interpreter":      {task: notFound(tasks.Cause{Code: tasks.CauseNoInterpreter, Program: "cat"}), want: hint},
		"script":           {task: exited(127, "./run.sh: line 2: cat: not found"), want: hint},
		"env of busybox":   {task: exited(127, "env: can't execute 'cat': No such file or directory"), want: hint},
		"missing here too": {task: exited(127, "sh: 1: absent-tool: not found")},
		"other status":     {task: exited(1, "wc: cat: No such file or directory")},
		"image of a task":  {task: notFound(tasks.Cause{Code: tasks.CauseNoProgram, Program: "cat", Image: "a:1"})},
		"image of a batch": {task: exited(127, "sh: 1: cat: not found"), hasImage: true},
		"#! line": {
			task: api.TaskStatus{Reason: tasks.NotExecutable, ExitCode: 126, Cause: &tasks.Cause{Code: tasks.CauseNoInterpreter, Program: "cat"}},
			want: hint,
		},
		"library": {
			task: exited(127, "./sim: error while loading shared libraries: libgsl.so.27: cannot open shared object file"),
			want: "scagent: note: libgsl.so.27 is missing on n1" + adviceOnImage,
		},
		"pipe": {
			task: api.TaskStatus{State: tasks.StateDone, Cause: &tasks.Cause{MissingProgram: "cat"}},
			want: "scagent: warning: cat is missing on n1, and the command continued without it" + adviceOnImage,
		},
	} {
		c.task.Worker = "n1"
		if _, got := followResults(t, &Job{HasImage: c.hasImage}, Format{}, c.task, c.task); got != c.want {
			t.Errorf("%s: standard error is %q, want %q", name, got, c.want)
		}
	}
}

func ranWith(worker, builds string) api.TaskStatus {
	return api.TaskStatus{State: tasks.StateDone, Worker: worker, Cause: &tasks.Cause{Builds: builds}}
}

func TestDifferentBuildsAreNamedWithTheirWorkers(t *testing.T) {
	results := []api.TaskStatus{ranWith("n3", "jq=b wc=c"), ranWith("n2", "jq=a wc=c"), ranWith("n1", "jq=a wc=c"), ranWith("n1", "jq=a wc=c")}
	stdout, stderr := followResults(t, &Job{}, Format{JSON: true, Several: true}, results...)

	const want = "scagent: warning: tasks ran different builds of jq (one on n1, n2, and another on n3)" + adviceOnImage
	if stderr != want {
		t.Errorf("standard error is %q, want %q", stderr, want)
	}
	if strings.Contains(stdout, "cause") {
		t.Errorf("standard output has a cause: %s", stdout)
	}
}

func TestWorkerThatReportsNoBuildCausesNoNotice(t *testing.T) {
	if _, stderr := followResults(t, &Job{}, Format{}, ranWith("n1", "jq=a"), ranWith("older", "")); stderr != "" {
		t.Errorf("standard error is %q, want nothing", stderr)
	}
}
