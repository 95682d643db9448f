package jobs

import (
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/slotmark"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

func TestReplaceCommandOfInput(t *testing.T) {
	for _, c := range []struct {
		name   string
		values []string
		argv   []string
		want   []string
	}{
		{"one value", nil, []string{"x", "{/.}", "{#}"}, []string{"x", "b", "5"}},
		{"several values", []string{"a/b.c", "d e"}, []string{"{2}", "{1/}", "{}"}, []string{"d e", "b.c", "a/b.c", "d e"}},
	} {
		k := &tasks.Task{Kind: tasks.Function, Name: "f", InputText: "a/b.c", Added: tasks.Added{Origin: &tasks.Origin{Values: c.values}}}
		replaceCommand(k, 4, c.argv, replacement.UnknownSyntax())
		if k.Kind != tasks.Command || k.Name != "" || !slices.Equal(k.Argv, c.want) {
			t.Errorf("%s: the task is %+v, want the command %q", c.name, k, c.want)
		}
	}
}

func TestNewCommandLeavesSlotMarkInInput(t *testing.T) {
	task := &tasks.Task{Kind: tasks.Command, InputText: "a{%}"}
	for _, c := range []struct{ argv, want []string }{
		{[]string{"x", "{}", "{%}"}, []string{"x", "a{%}", "3"}},
		{[]string{"x", "{%}", "{}"}, []string{"x", "3", "a{%}"}},
	} {
		replaceCommand(task, 0, c.argv, replacement.UnknownSyntax())
		if got, _ := slotmark.Fill(*task, 3); !slices.Equal(got.Argv, c.want) {
			t.Errorf("%q runs as %q, want %q", c.argv, got.Argv, c.want)
		}
	}
}
