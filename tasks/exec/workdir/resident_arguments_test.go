package workdir

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

func TestCopyOfArgumentServesConsecutiveCalls(t *testing.T) {
	const name = opaque.ArgumentPrefix + "a"
	opened := 0

	call := &execution.Attempt{Task: &tasks.Task{Callee: &tasks.Callee{OwnInputs: []string{name}}}}
	call.Task.Inputs = []tasks.Input{{Name: name, Content: tasks.Content{Blob: strings.Repeat("a", 64), Size: 4}}}
	call.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
		opened++
		return io.NopCloser(strings.NewReader("data")), nil
	}
	other := &execution.Attempt{Task: &tasks.Task{Callee: &tasks.Callee{}}}

	Run(t.Context(), &Config{Root: t.TempDir()}, other, func(d *Dir, s *process.Spec) tasks.Outcome {
		r, err := d.Settle(s)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()

		path := filepath.Join(d.Path(), name)
		check := func(a *execution.Attempt, want string, wantsCopy bool) {
			t.Helper()
			opened = 0
			err := r.Place(t.Context(), a, false)
			got, _ := os.ReadFile(path)

			if err := errors.Join(err, r.Reset()); err != nil || string(got) != want || (opened > 0) != wantsCopy {
				t.Errorf("the call finds %q after %d reads, %v; want %q, and a new copy: %t", got, opened, err, want, wantsCopy)
			}
		}

		check(call, "data", true)
		check(call, "data", false)
		os.WriteFile(path, []byte("changed"), 0o644) // an error fails the next check
		check(call, "data", true)
		check(other, "", false)
		return tasks.Outcome{}
	})
}
