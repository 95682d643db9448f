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

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestUnchangedInputArrivesWhereNothingWasEdited(t *testing.T) {
	for _, c := range []struct{ line, file string }{
		{"submit -in p.csv -out p.csv run", "p.csv"},
		{"submit -in p.csv -out p.csv -out-dir new run", "new/p.csv"},
		{"submit -in p.csv -out p.csv -out-dir d run", "d/p.csv"},
		{"submit -detach -in p.csv -out p.csv -out-dir d run", "d/p.csv"},
		{"submit -detach -in p.csv:x -out x run", "x"},
		{"map -in {} -out {}:d/{} run r{#} ::: p.csv", "d/p.csv"},
	} {
		t.Run(c.line, func(t *testing.T) {
			l := cmdtest.NewResultLab(t, cmdtest.EditsMeanwhile(func() {}), "p.csv", "d/p.csv", "x")

			said := l.Deliver(c.line, 0)

			cmdtest.WantFiles(t, map[string]string{c.file: "p.csv"})
			if strings.Contains(said, ": kept") {
				t.Errorf("the messages are %q", said)
			}
		})
	}
}

func TestInputThatTaskChangedReplacesEdit(t *testing.T) {
	l := cmdtest.NewResultLab(t, cmdtest.EditsMeanwhile(func() { cmdtest.WriteText(t, "p.csv", "edit") }), "p.csv")

	l.Deliver("submit -in . -out p.csv run p.csv", 0)

	cmdtest.WantFiles(t, map[string]string{"p.csv": "new"})
}

func TestInputThatTaskRewroteWithSameBytesReplacesNoEdit(t *testing.T) {
	l := cmdtest.NewResultLab(t, cmdtest.EditsMeanwhile(func() { cmdtest.WriteText(t, "p.csv", "edit") }))
	cmdtest.WriteText(t, "p.csv", "new")

	l.Deliver("submit -in . -out p.csv run p.csv", 0)

	cmdtest.WantFiles(t, map[string]string{"p.csv": "edit"})
}

func TestEditBeforeRetryStays(t *testing.T) {
	l := cmdtest.NewResultLab(t, func(_ context.Context, a *execution.Attempt, _ string) tasks.Outcome {
		if a.Task.Argv[0] == "bad" {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		return tasks.Outcome{}
	}, "d/p.csv")
	first, _ := l.RunLine("submit -detach -in d:. -out p.csv -out-dir d bad", 0)
	l.RunLine("wait "+first, 1)
	cmdtest.WriteText(t, "d/p.csv", "edit")

	again, _ := l.RunLine("retry "+first+" -- good", 0)
	l.RunLine("wait "+again, 0)
	l.RunLine("fetch "+again, 0)

	cmdtest.WantFiles(t, map[string]string{"d/p.csv": "edit"})
}

// A stored result may not say which files the task has changed.
func TestTimeOfFileDecidesWithoutListOfChanges(t *testing.T) {
	cmdtest.EnterDir(t, "input", "made")
	content := filepath.Join(t.TempDir(), "content")
	cmdtest.WriteText(t, content, "new")

	b := apitest.New(t, func(context.Context, *execution.Attempt) tasks.Outcome {
		time.Sleep(20 * time.Millisecond) // the times of files lag behind the clock
		cmdtest.WriteText(t, "input", "edit")
		cmdtest.WriteText(t, "made", "edit")

		f, _ := os.Open(content) // the test misses the files after an error
		defer f.Close()
		var packed bytes.Buffer
		w := filetree.NewWriter(&packed)
		w.File(&filetree.Entry{Name: "input", Mode: 0o644, Size: 3, ModTime: time.Now().Add(-time.Hour)}, f)
		w.File(&filetree.Entry{Name: "made", Mode: 0o644, Size: 3, ModTime: time.Now()}, f)
		w.Close()
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: ".", Mode: tasks.TreeMode, Content: tasks.Content{Inline: packed.Bytes()}}}}
	})
	l := &cmdtest.ResultLab{T: t, Addr: cmdtest.Serve(t, server.NewHandler(b, server.Options{}))}

	l.Deliver("submit -in . -out * run", 0)

	cmdtest.WantFiles(t, map[string]string{"input": "edit", "made": "new"})
}

func TestUnchangedInputReplacesNoEdit(t *testing.T) {
	for _, c := range []struct{ line, edited string }{
		{"submit -in p.csv -out p.csv run", "p.csv"},
		{"submit -in . -out *.csv run r.csv", "p.csv"},
		{"submit -in d -out d run", "d/large"},
		{"submit -in d/large -out large -out-dir d run", "d/large"},
		{"submit -in p.csv -out p.csv -out-dir d run", "d/p.csv"},
		{"submit -all -in p.csv -out p.csv run", "w2/p.csv"},
		{"submit -detach -in p.csv -out p.csv run", "p.csv"},
		{"submit -detach -in . -out d run", "d/large"},
		{"map -in {} -out {} run r{#} ::: p.csv", "p.csv"},
		{"map -in . -out {}*.csv run r{#} ::: p", "p.csv"},
		{"map -detach -in {}:x -out x:{} run r{#} ::: d/large", "d/large"},
	} {
		t.Run(c.line, func(t *testing.T) {
			l := cmdtest.NewResultLab(t, cmdtest.EditsMeanwhile(func() { cmdtest.WriteText(t, c.edited, "edit") }), "p.csv", "d/p.csv", "w2/p.csv")
			cmdtest.WriteText(t, "d/large", strings.Repeat("x", 1<<20)) // it travels apart from its directory

			said := l.Deliver(c.line, 0)

			cmdtest.WantFiles(t, map[string]string{c.edited: "edit"})
			if !strings.Contains(said, "kept "+c.edited+", which") {
				t.Errorf("the messages are %q, want one about %s", said, c.edited)
			}
		})
	}
}
