package api

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestNameSelectsItsInputsInTheirOrder(t *testing.T) {
	var inputs []tasks.Input
	for name := range strings.FieldsSeq("a/z a.txt b ./a/b/c a a0") {
		inputs = append(inputs, tasks.Input{Name: name})
	}

	for name, want := range map[string]string{"a/": "a/z ./a/b/c a", "a/b": "./a/b/c", "b": "b", "c": ""} {
		var got []string
		for _, in := range indexOf(inputs).below(name) {
			got = append(got, in.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("below(%q) = %q, want %q", name, got, want)
		}
	}
}
