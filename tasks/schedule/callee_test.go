package schedule

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/wording"
)

func python(code string) func(*Task, *tasks.Submission) {
	return func(_ *Task, s *tasks.Submission) {
		s.Task.Kind = tasks.Python
		s.Task.Callee = &tasks.Callee{File: "f.py", Version: "3.12"}
		s.Task.Inputs = []tasks.Input{{Name: "f.py", Content: tasks.Content{Inline: []byte(code)}}}
	}
}

// pythonTable is newTable with workers that have Python 3.12.
func pythonTable(slots ...int) *table {
	b := newTable(slots...)
	for _, w := range b.workers {
		w.Info.Kinds = []tasks.Kind{tasks.Command, tasks.Python, tasks.Node}
		w.Info.Interpreters = []string{"python3"}
		w.Info.Pythons = []string{"3.12"}
		w.Info.Setups = true
	}
	return b
}

func TestWorkerThatCannotCallIsLeftOut(t *testing.T) {
	for _, c := range []struct {
		name, want string
		change     func(*dispatch.Worker, *tasks.Task)
	}{
		{"fits", "", func(*dispatch.Worker, *tasks.Task) {}},
		{"unknown version", "", func(w *dispatch.Worker, _ *tasks.Task) { w.Pythons = nil }},
		{"patch version", "", func(_ *dispatch.Worker, t *tasks.Task) { t.Callee.Version = "3.12.1" }},
		{"other version", "without python3.1 (it has 3.12)", func(_ *dispatch.Worker, t *tasks.Task) { t.Callee.Version = "3.1" }},
		{"no Python", "without python3", func(w *dispatch.Worker, _ *tasks.Task) { w.Pythons, w.Interpreters = nil, nil }},
		{"no Node.js", "without node", func(_ *dispatch.Worker, t *tasks.Task) { t.Kind = tasks.Node }},
		{"setup", "", func(_ *dispatch.Worker, t *tasks.Task) { t.Kind, t.Setup = tasks.Node, &tasks.Setup{} }},
		{"no git", "not set up for git tasks", func(_ *dispatch.Worker, t *tasks.Task) { t.URL = "u/r" }},
	} {
		b := pythonTable(1)
		w := b.workers[0]
		task := b.queue("a", python(""), func(_ *Task, s *tasks.Submission) { c.change(&w.Info, &s.Task) })

		got := wording.Mismatch(task.Class.LeftOut(w))
		if assigned := b.act() != ""; got != c.want || assigned != (c.want == "") {
			t.Errorf("%s: the worker is %q, and gets the task: %t; want %q", c.name, got, assigned, c.want)
		}
	}
}

func TestCallPrefersWorkerThatHasRunItsCode(t *testing.T) {
	b := pythonTable(1, 1, 1)
	codes := []string{"a", "b", "c"}
	for i, code := range codes {
		task := b.queue(code, python(code), b.bound(i))
		b.act()
		b.s.Succeeded(task)
		b.end(task.Worker, time.Second)
	}

	for _, i := range []int{2, 2, 0, 1, 1, 0} {
		task := b.queue("again", python(codes[i]))
		b.act()
		if task.Worker != b.workers[i] {
			t.Errorf("the code %s goes to %s, want %s", codes[i], task.Worker.ID, b.workers[i].ID)
		}
		b.end(task.Worker, time.Second)
	}
}
