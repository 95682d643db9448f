package command

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/test/apitest"
)

// editsMeanwhile returns a program that calls edit, as a user does while the task runs. Then it makes
// its files.
func editsMeanwhile(edit func()) taskBody {
	edit = sync.OnceFunc(edit)
	return func(_ context.Context, a *tasks.Attempt, dir string) tasks.Outcome {
		time.Sleep(20 * time.Millisecond) // the times of files lag behind the clock
		edit()
		makeFiles(a, dir)
		return tasks.Outcome{}
	}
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
			l := newResultLab(t, editsMeanwhile(func() { write(t, c.edited, "edit") }), "p.csv", "d/p.csv", "w2/p.csv")
			write(t, "d/large", strings.Repeat("x", minSeparateBytes))

			said := l.deliver(c.line, 0)

			wantFiles(t, map[string]string{c.edited: "edit"})
			if !strings.Contains(said, "kept "+c.edited+":") {
				t.Errorf("the messages are %q, want one about %s", said, c.edited)
			}
		})
	}
}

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
			l := newResultLab(t, editsMeanwhile(func() {}), "p.csv", "d/p.csv", "x")

			said := l.deliver(c.line, 0)

			wantFiles(t, map[string]string{c.file: "p.csv"})
			if strings.Contains(said, "kept") {
				t.Errorf("the messages are %q", said)
			}
		})
	}
}

func TestInputThatTaskChangedReplacesEdit(t *testing.T) {
	l := newResultLab(t, editsMeanwhile(func() { write(t, "p.csv", "edit") }), "p.csv")

	l.deliver("submit -in . -out p.csv run p.csv", 0)

	wantFiles(t, map[string]string{"p.csv": "new"})
}

func TestInputThatTaskRewroteWithSameBytesReplacesNoEdit(t *testing.T) {
	l := newResultLab(t, editsMeanwhile(func() { write(t, "p.csv", "edit") }))
	write(t, "p.csv", "new")

	l.deliver("submit -in . -out p.csv run p.csv", 0)

	wantFiles(t, map[string]string{"p.csv": "edit"})
}

func TestEditBeforeRetryStays(t *testing.T) {
	l := newResultLab(t, func(_ context.Context, a *tasks.Attempt, _ string) tasks.Outcome {
		if a.Task.Argv[0] == "bad" {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		return tasks.Outcome{}
	}, "d/p.csv")
	first, _ := l.run("submit -detach -in d:. -out p.csv -out-dir d bad", 0)
	l.run("wait "+first, 1)
	write(t, "d/p.csv", "edit")

	again, _ := l.run("retry "+first+" -- good", 0)
	l.run("wait "+again, 0)
	l.run("fetch "+again, 0)

	wantFiles(t, map[string]string{"d/p.csv": "edit"})
}

// An older worker does not say which files the task has changed.
func TestTimeOfFileDecidesWithOlderWorker(t *testing.T) {
	enterDir(t, "input", "made")
	content := filepath.Join(t.TempDir(), "content")
	write(t, content, "new")

	b := apitest.New(t, func(context.Context, *tasks.Attempt) tasks.Outcome {
		time.Sleep(20 * time.Millisecond) // the times of files lag behind the clock
		write(t, "input", "edit")
		write(t, "made", "edit")

		f, _ := os.Open(content) // the test misses the files after an error
		defer f.Close()
		var packed bytes.Buffer
		w := tree.NewWriter(&packed)
		w.File(&tree.Entry{Name: "input", Mode: 0o644, Size: 3, ModTime: time.Now().Add(-time.Hour)}, f)
		w.File(&tree.Entry{Name: "made", Mode: 0o644, Size: 3, ModTime: time.Now()}, f)
		w.Close()
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: ".", Mode: tasks.TreeMode, Content: tasks.Content{Inline: packed.Bytes()}}}}
	})
	l := &resultLab{t: t, addr: serve(t, api.NewHandler(b, api.Options{}))}

	l.deliver("submit -in . -out * run", 0)

	wantFiles(t, map[string]string{"input": "edit", "made": "new"})
}
