package workdir

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// causeAfter returns the cause of a task whose program makes files, writes to standard error, and ends with out.
func causeAfter(t *testing.T, task tasks.Task, files, stderr string, out tasks.Outcome) tasks.Cause {
	task.Kind = tasks.Command
	a := &execution.Attempt{Task: &task, Stderr: io.Discard}

	return Run(t.Context(), &Config{Root: t.TempDir()}, a, func(d *Dir, s *process.Spec) tasks.Outcome {
		for name := range strings.FieldsSeq(files) {
			name = filepath.Join(d.Path(), name)
			os.MkdirAll(filepath.Dir(name), 0o755) // an error shows below
			if err := os.WriteFile(name, nil, 0o644); err != nil {
				t.Error(err)
			}
		}
		io.WriteString(s.Stderr, stderr)
		return out
	}).Cause.OrZero()
}

func TestCauseNamesFirstDiscardedFile(t *testing.T) {
	withInputs := func(format string, n int) (task tasks.Task) {
		for i := range n {
			task.Inputs = append(task.Inputs, tasks.Input{Name: fmt.Sprintf(format, i)})
		}
		return task
	}

	for name, c := range map[string]struct {
		task        tasks.Task
		out         tasks.Outcome
		files, want string
	}{
		"first by name":       {files: "c b a/a", want: "b"},
		"in a new directory":  {files: "a/b/c", want: "a/b/c"},
		"beside an input":     {task: withInputs("a/%d", 2), files: "a/1.gz", want: "a/1.gz"},
		"a changed input":     {task: tasks.Task{Inputs: []tasks.Input{{Name: "a", ModTime: time.Unix(1, 0)}}}, files: "a", want: "a"},
		"beside a large tree": {task: withInputs("a/%d", maxListedEntries+9), files: "b/c", want: "b/c"},
		"many inputs":         {task: withInputs("%d", maxListedEntries+9)},
		"many directories":    {task: withInputs("%d/a", maxListedDirs+9)},
		"byproducts":          {files: ".tmp/a .cache/a a/__pycache__/b"},
		"own home":            {task: tasks.Task{OwnHome: true}, files: "../a"},
		"with output":         {files: "a", out: tasks.Outcome{StdoutBytes: 1}, want: "a"},
		"failed":              {files: "a", out: tasks.Outcome{Code: tasks.Exit}},
	} {
		if got := causeAfter(t, c.task, c.files, "", c.out).DiscardedFile; got != c.want {
			t.Errorf("%s: DiscardedFile = %q, want %q", name, got, c.want)
		}
	}
}

func TestCauseNamesMissingOutputDir(t *testing.T) {
	for name, c := range map[string]struct{ output, files, stderr, want string }{
		"file":          {"out/a", "", "cannot create 'out/a'\nfailed\n", "out"},
		"pattern":       {"./out/b/*.png", "", "out/b/1.png: ENOENT", "out/b"},
		"escapes":       {`out\[1]/a`, "", "out[1]/a: ENOENT", "out[1]"},
		"directory":     {"out", "", "cannot create out/a", "out"},
		"only its name": {"out/a", "", "non-existent directory: 'out'", "out"},
		"it exists":     {"out/a", "out/b", "cannot create out/a", ""},
		"other failure": {"out/a", "", "layout/a: out of range", ""},
		"missing input": {"out/a", "", "out/in: ENOENT", ""},
		"no directory":  {"*", "", "/a: ENOENT", ""},
	} {
		for _, code := range []tasks.Code{tasks.Exit, tasks.OK} {
			got := causeAfter(t, tasks.Task{Outputs: []string{c.output}}, c.files, c.stderr, tasks.Outcome{Code: code})
			if got.MissingOutputDir != c.want {
				t.Errorf("%s, %v: MissingOutputDir = %q, want %q", name, code, got.MissingOutputDir, c.want)
			}
		}
	}
}
