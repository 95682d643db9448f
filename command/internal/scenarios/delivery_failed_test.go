//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// halfDone is a program that leaves the files in its arguments, each with the text "half", and then reaches
// its time limit, fails or, as "good", succeeds. With "tree" in its name the files travel as a tree.
func halfDone(_ context.Context, a *execution.Attempt) tasks.Outcome {
	o := tasks.Outcome{Code: tasks.Exit, Exit: 1}
	switch program := a.Task.Argv[0]; {
	case strings.HasPrefix(program, "late"):
		o = tasks.Outcome{Code: tasks.Timeout}
	case strings.HasPrefix(program, "good"):
		o = tasks.Outcome{}
	}
	var b bytes.Buffer
	w := filetree.NewWriter(&b)
	w.Note(`output "none" was not made`)
	for _, name := range a.Task.Argv[1:] {
		o.Outputs = append(o.Outputs, tasks.OutputFile{Name: name, Mode: 0o644, Content: tasks.Content{Inline: []byte("half")}})
		w.Add(&filetree.Entry{Name: name, Mode: 0o644, ModTime: time.Now(), Size: 4})
		b.WriteString("half")
	}
	if w.Close(); strings.HasSuffix(a.Task.Argv[0], "tree") {
		o.Outputs = []tasks.OutputFile{{Name: ".", Mode: tasks.TreeMode, Content: tasks.Content{Inline: b.Bytes()}}}
	}
	return o
}

func TestFailedTaskReplacesNoGoodFile(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, halfDone)
	const is = "the task failed, so its result may be incomplete, and was saved in "
	for _, c := range []struct {
		command string
		status  int
		stderr  string
		want    string // new files
	}{
		{"submit -out m fail m", 1, is + "m.failed", "m.failed"},
		{"submit -out m failtree m", 1, is + "m.failed", "m.failed"},
		{"submit -out m latetree m", 124, is + "m.failed", "m.failed"},
		{"submit -out d failtree d/x d/y", 1, is + "d.failed/y", "d.failed/x d.failed/y"},
		{"submit -out d* -out ./m failtree d/x m", 1, is + "m.failed", "d.failed/x m.failed"},
		{"submit -out **/x -out-dir to failtree d/x", 1, is + "to/d/x.failed", "to/d/x.failed"},
		{"submit -out d/** fail d/x", 1, is + "d.failed/x", "d.failed/x"},
		{"submit -on w1,w2 -out m failtree m", 2, "w1: " + is + "w1/m.failed", "w1/m.failed w2/m.failed"},
		{"map -out m failtree m ::: m", 1, is + "1/m.failed", "1/m.failed"},
		{"map -out {}* failtree {}/x ::: d", 1, is + "d.failed/x", "d.failed/x"},
		{"submit -out m -out n goodtree n", 0, `output "none" was not made`, "n"},
	} {
		t.Run(c.command, func(t *testing.T) {
			good := []string{"m", "d/x", "to/d/x", "w1/m", "w2/m", "1/m"}
			cmdtest.EnterDir(t, good...)
			con := cmdtest.NewConsole("")
			words := strings.Fields(c.command)
			if status := command.Run(&con.Env, append([]string{words[0], "-addr", addr}, words[1:]...)); status != c.status {
				t.Errorf("it ended with %d, want %d", status, c.status)
			}
			if got := con.Err.String(); !strings.Contains(got, c.stderr+"\n") || c.status != 0 && strings.Contains(got, "was not made") {
				t.Errorf("stderr %q, want %q and nothing about missing files", got, c.stderr)
			}
			var made []string
			filepath.WalkDir(".", func(path string, e os.DirEntry, _ error) error {
				if b, err := os.ReadFile(path); err == nil && string(b) == "half" {
					made = append(made, path)
				}
				return nil
			})
			if got := strings.Join(made, " "); got != c.want {
				t.Errorf("new files %q, want %q", got, c.want)
			}
			for _, name := range good {
				cmdtest.WantFiles(t, map[string]string{name: name})
			}
		})
	}
}
